// SPDX-License-Identifier: Apache-2.0

import { type QueryClient, useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { apiJson, callAdmin, useSees, useSession } from "../api";
import type { Fork, UndoState } from "../api/admin_types";
import { getOrigin, getVersioning } from "../s3/buckets";
import { hasStatus } from "../s3/error";
import { getBucketLock } from "../s3/lock";

/** The first element of every query key of these pages. */
export const BUCKETS = "buckets";

export function refreshBuckets(queries: QueryClient): Promise<void> {
  return queries.invalidateQueries({ queryKey: [BUCKETS] });
}

/** A change that is pending until the page has been read again. It may have had an effect even if it failed. */
export function useChange<Input = void>(change: (input: Input) => Promise<unknown>) {
  const queries = useQueryClient();
  return useMutation({ mutationFn: change, onSettled: () => refreshBuckets(queries) });
}

/** Of one bucket or all. It never has data for the role `user`, which may not call the admin service. */
export function useUsage(bucket?: string) {
  return useQuery({
    queryKey: [BUCKETS, bucket, "usage"],
    queryFn: async () => (await callAdmin("ListBuckets", { bucket })).buckets,
    enabled: useSees("ListBuckets"),
  });
}

/** The listed views of all buckets. Like `useUsage`, it never has data for the role `user`. */
export function useViews() {
  return useQuery({
    queryKey: [BUCKETS, undefined, "views"],
    queryFn: async () => (await callAdmin("ListViews")).views,
    enabled: useSees("ListViews"),
  });
}

interface Rights {
  /** The actions that change something, such as "s3:PutObject". */
  actions: string[];
  /** Only if it may restore what the undo window keeps. */
  undo?: UndoState;
}

/** What the session may do to a bucket, or to at least some of its objects. If that is unknown, the server decides. */
export function useRights(bucket: string) {
  const { role, read_only } = useSession();
  const { data, error, isLoading } = useQuery({
    queryKey: [BUCKETS, bucket, "rights"],
    queryFn: () => apiJson<Rights>(`api/rights?bucket=${encodeURIComponent(bucket)}`),
    enabled: !read_only,
  });
  const isClosed = read_only || hasStatus(error, 404);
  const may = (action: string) => !isClosed && (data?.actions.includes(action) ?? (role === "admin" || error !== null));
  const undo = isClosed ? undefined : data?.undo;
  return { may, write: may("s3:PutObject"), delete: may("s3:DeleteObject"), undo, isLoading };
}

export function useOrigin(name: string) {
  return useQuery({ queryKey: [BUCKETS, name, "origin"], queryFn: () => getOrigin(name) });
}

/** Absent if `name` is no fork. The role `user` learns only its parent. */
export function useFork(name: string): Fork | undefined {
  const usage = useUsage(name).data?.[0];
  const parent = useOrigin(name).data?.parent;
  if (usage) return usage.fork;
  return parent ? { name, parent } : undefined;
}

export function versioningQuery(bucket: string) {
  return { queryKey: [BUCKETS, bucket, "versioning"], queryFn: () => getVersioning(bucket) };
}

export function useVersioning(bucket: string) {
  return useQuery({ ...versioningQuery(bucket), select: ({ status }) => status });
}

/** Also true if the key may not read the setting, because it may still have rights to versions. */
export function useMayHaveVersions(bucket: string): boolean {
  const { data, isPending } = useVersioning(bucket);
  return !isPending && data !== "Off";
}

export function useBucketLock(bucket: string) {
  return useQuery({ queryKey: [BUCKETS, bucket, "lock"], queryFn: () => getBucketLock(bucket) });
}
