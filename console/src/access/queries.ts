// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { callAdmin, useSees, useSession } from "../api";
import type { User } from "../api/admin_types";
import { listBuckets } from "../s3/buckets";

/** The first element of every query key of these pages. */
export const ACCESS = "access";
/** The account of keys that have no user. */
export const STORE_ACCOUNT = "ballast";

/** Whether the session is the store's own account. A user lacks some rights even with `admin:*`. */
export function useIsStore(): boolean {
  return useSession().account === STORE_ACCOUNT;
}

export function isDirectoryUser({ provider }: User): boolean {
  return provider === "LDAP directory";
}

/** The name of a directory user's account is a hash. */
export function labelOf(user: User): string {
  return isDirectoryUser(user) ? `${user.display_name} (directory)` : user.name;
}

/** The id of a login's key is long, and says nothing. */
export function keyText(id: string): string {
  return id.startsWith("openid-login.") ? `…${id.slice(-8)}` : id;
}

/** It never has data for the role `user`. */
export function useUsers() {
  return useQuery({
    queryKey: [ACCESS, "users"],
    queryFn: async () => (await callAdmin("ListUsers", { omit_rights: true })).users,
    enabled: useSees("ListUsers"),
  });
}

/** All keys if the session may see them, and otherwise those of its account. */
export function useKeys() {
  const { account } = useSession();
  const user = useSees("ListKeys") ? undefined : account;
  return useQuery({
    queryKey: [ACCESS, "keys", user],
    queryFn: async () => (await callAdmin("ListKeys", { user, omit_rights: true, with_creators: true })).keys,
  });
}

export function useGroups() {
  return useQuery({ queryKey: [ACCESS, "groups"], queryFn: async () => (await callAdmin("ListUserGroups")).groups });
}

export function useNamedPolicies() {
  return useQuery({
    queryKey: [ACCESS, "named policies"],
    queryFn: async () => (await callAdmin("ListNamedPolicies")).policies,
  });
}

export function namesOf(records: { name: string }[] = []): string[] {
  return records.map(({ name }) => name);
}

/** The names that are only in the first list. */
export function without(names: string[], others: string[]): string[] {
  return names.filter((name) => !others.includes(name));
}

export function useBucketNames() {
  return useQuery({
    queryKey: [ACCESS, "buckets"],
    queryFn: async () => (await listBuckets()).flatMap(({ name, viewOf }) => (viewOf ? [] : name)),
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
