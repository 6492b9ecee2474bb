// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { runCommand } from "../api";
import { listBuckets } from "../s3/buckets";

/** The first element of every query key of these pages. */
export const ACCESS = "access";
/** The account of keys that have no user. */
export const STORE_ACCOUNT = "ballast";

export interface User {
  name: string;
  display_name: string;
  email?: string;
  creates_buckets: boolean;
  has_policy: boolean;
  /** Those that the user owns. */
  buckets: string[];
}

export interface AccessKey {
  id: string;
  user?: string;
  read_only: boolean;
  /** Those that the key is limited to, if any. */
  buckets: string[];
  created_unix_ms: number;
  expires_unix_ms?: number;
}

function useList<T>(command: string) {
  return useQuery({ queryKey: [ACCESS, command], queryFn: async () => (await runCommand<T[]>(command)).output.flat() });
}

export function useUsers() {
  return useList<User>("user list");
}

export function useKeys() {
  return useList<AccessKey>("key list");
}

export function useBucketNames() {
  return useQuery({
    queryKey: [ACCESS, "buckets"],
    queryFn: async () => (await listBuckets()).map(({ name }) => name),
  });
}

/** A change that is pending until the page has been read again. Its result, such as a secret, is not cached. */
export function useAccessChange<Input = void, Result = unknown>(change: (input: Input) => Promise<Result>) {
  const queries = useQueryClient();
  return useMutation({
    mutationFn: change,
    onSettled: () => queries.invalidateQueries({ queryKey: [ACCESS] }),
    gcTime: 0,
  });
}
