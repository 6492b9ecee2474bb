// SPDX-License-Identifier: Apache-2.0

import "./buckets.css";

import { Route, Routes } from "react-router";
import { BucketList } from "./BucketList";
import { BucketPage } from "./BucketPage";
import { UploadPanel } from "./uploads/UploadPanel";

export function BucketRoutes() {
  return (
    <>
      <Routes>
        <Route index element={<BucketList />} />
        <Route path=":bucket" element={<BucketPage tab="objects" />} />
        <Route path=":bucket/deleted" element={<BucketPage tab="deleted" />} />
        <Route path=":bucket/settings" element={<BucketPage tab="settings" />} />
      </Routes>
      <UploadPanel />
    </>
  );
}
