// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { callAdmin } from "../api";
import { listBuckets } from "../s3/buckets";

/** The first element of every query key of these pages. */
export const ACCESS = "access";
/** The account of keys that have no user. */
export const STORE_ACCOUNT = "ballast";

export function useUsers() {
  return useQuery({ queryKey: [ACCESS, "users"], queryFn: async () => (await callAdmin("ListUsers")).users });
}

export function useKeys() {
  return useQuery({ queryKey: [ACCESS, "keys"], queryFn: async () => (await callAdmin("ListKeys")).keys });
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
