// SPDX-License-Identifier: Apache-2.0

import "./buckets.css";

import { Navigate, Route, Routes, useParams, useSearchParams } from "react-router-dom";
import { BucketList } from "./BucketList";
import { BucketPage } from "./BucketPage";
import { placeOf, tabPath } from "./paths";
import { UploadPanel } from "./uploads/UploadPanel";

/** For the released URLs of deleted data. */
function ToDeleted() {
  return <Navigate to={tabPath(useParams().bucket ?? "", "deleted", placeOf(useSearchParams()[0]))} replace />;
}

export function BucketRoutes() {
  const [query] = useSearchParams();
  return (
    <>
      <Routes>
        <Route index element={<BucketList />} />
        <Route path=":bucket" element={query.has("deleted") ? <ToDeleted /> : <BucketPage tab="objects" />} />
        <Route path=":bucket/deleted" element={<BucketPage tab="deleted" />} />
        <Route path=":bucket/history" element={<ToDeleted />} />
        <Route path=":bucket/undo" element={<ToDeleted />} />
        <Route path=":bucket/settings" element={<BucketPage tab="settings" />} />
      </Routes>
      <UploadPanel />
    </>
  );
}
