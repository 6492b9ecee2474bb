// SPDX-License-Identifier: Apache-2.0

import { type QueryClient, queryOptions } from "@tanstack/react-query";
import { matchPath, parsePath } from "react-router";
import { listPage } from "../../s3/listing";
import { placeOf } from "../paths";
import { BUCKETS } from "../queries";

const PAGE_ROWS = 100;

export function pageQuery(bucket: string, prefix: string, token?: string) {
  const after = { "continuation-token": token };
  return queryOptions({
    queryKey: [BUCKETS, bucket, "page", prefix, token],
    queryFn: ({ signal }) => listPage({ bucket, prefix, delimiter: "/", limit: PAGE_ROWS, after, signal }),
  });
}

/** If `route` shows a bucket's objects, requests them at once. A listing needs the cookie, but not the session. */
export function prefetchListing(queries: QueryClient, route: string) {
  const { pathname = "", search } = parsePath(route);
  const bucket = matchPath("/buckets/:bucket", pathname)?.params.bucket;
  const { prefix = "", after } = placeOf(new URLSearchParams(search));
  if (bucket && !bucket.includes("%")) void queries.prefetchQuery(pageQuery(bucket, prefix, after));
}
