// SPDX-License-Identifier: Apache-2.0

import "./buckets.css";

import { Route, Routes } from "react-router-dom";
import { useSession } from "../api";
import { BucketList } from "./BucketList";
import { BucketPage } from "./BucketPage";
import { UploadPanel } from "./uploads/UploadPanel";

export function BucketRoutes() {
  const isUser = useSession().role === "user";
  return (
    <>
      <Routes>
        <Route index element={<BucketList />} />
        <Route path=":bucket" element={<BucketPage tab="objects" />} />
        <Route path=":bucket/history" element={<BucketPage tab="history" />} />
        <Route path=":bucket/undo" element={<BucketPage tab={isUser ? "objects" : "undo"} />} />
        <Route path=":bucket/settings" element={<BucketPage tab="settings" />} />
      </Routes>
      <UploadPanel />
    </>
  );
}
