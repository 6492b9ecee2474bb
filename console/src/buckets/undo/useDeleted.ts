// SPDX-License-Identifier: Apache-2.0

import { useDebouncedValue } from "@mantine/hooks";
import { useInfiniteQuery } from "@tanstack/react-query";
import { useSearchParams } from "react-router";
import { callAdmin } from "../../api";
import type { DeletedObject } from "../../api/admin_types";
import { isDenied } from "../../s3/error";
import { listDeleteMarkers } from "../../s3/listing";
import type { Query } from "../../s3/target";
import { placeOf } from "../paths";
import { BUCKETS, useMayHaveVersions, useRights, useUsage, useVersioning } from "../queries";

const PAGE_ROWS = 50;

export interface Deleted {
  key: string;
  removedMs: number;
  /** Absent for an object behind a delete marker. */
  undo?: DeletedObject;
}

async function listUndoPage(target: string, from: string | undefined, signal: AbortSignal) {
  for (let page_token = from; ; signal.throwIfAborted()) {
    const page = await callAdmin("ListDeletedObjects", { target, limit: PAGE_ROWS, page_token });
    if (page.objects.length > 0 || !page.next_page_token) return page;
    page_token = page.next_page_token;
  }
}

/** Delete markers and undo entries of the page's prefix as one list. A key may have the right to only one of them. */
export function useDeleted(bucket: string) {
  const [prefix = ""] = useDebouncedValue(placeOf(useSearchParams()[0]).prefix, 300);
  const usage = useUsage(bucket);
  const rights = useRights(bucket);
  const versioning = useVersioning(bucket);
  const markers = useInfiniteQuery({
    queryKey: [BUCKETS, bucket, "markers", prefix],
    queryFn: ({ pageParam: after, signal }) => listDeleteMarkers({ bucket, prefix, limit: PAGE_ROWS, after, signal }),
    initialPageParam: undefined as Query | undefined,
    getNextPageParam: (page) => page.next,
    enabled: useMayHaveVersions(bucket),
  });
  const kept = useInfiniteQuery({
    queryKey: [BUCKETS, bucket, "deleted", prefix],
    queryFn: ({ pageParam, signal }) => listUndoPage(`${bucket}/${prefix}`, pageParam, signal),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (page) => page.next_page_token || undefined,
    enabled: (rights.undo ?? usage.data?.[0]?.undo) !== undefined,
  });
  const marked = markers.data?.pages.flatMap(({ entries }, page) =>
    entries.map(({ key, modifiedMs }) => ({ page, key, removedMs: modifiedMs })),
  );
  const undoable = kept.data?.pages.flatMap(({ objects }, page) =>
    objects.map((undo) => ({ page, key: undo.key.slice(bucket.length + 1), removedMs: undo.removed_unix_ms, undo })),
  );
  // Further pages are added at the end, so that no row moves.
  const rows: Deleted[] = [...(marked ?? []), ...(undoable ?? [])].sort(
    (a, b) => a.page - b.page || Number(a.key > b.key) - Number(a.key < b.key) || b.removedMs - a.removedMs,
  );
  const unfinished = [markers, kept].filter((query) => query.hasNextPage);
  return {
    prefix,
    rows,
    versionsDenied: isDenied(markers.error),
    listsUndo: kept.isEnabled,
    error: markers.error ?? kept.error ?? usage.error,
    isLoading: [usage, rights, versioning, markers, kept].some((query) => query.isLoading),
    isFetching: markers.isFetching || kept.isFetching,
    hasMore: unfinished.length > 0,
    loadMore: () => Promise.all(unfinished.map((query) => query.fetchNextPage())),
  };
}
