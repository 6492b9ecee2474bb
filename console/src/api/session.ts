// SPDX-License-Identifier: Apache-2.0

import { createContext, useContext } from "react";
import type { StreamingMethod, UnaryMethod } from "./admin_types";

export interface Session {
  access_key: string;
  account: string;
  /** The user's name at an OpenID provider, after a login there. */
  openid_name?: string;
  /** The name with which the user logged in at the directory. */
  directory_name?: string;
  role: "admin" | "viewer" | "user";
  csrf: string;
  version: string;
  s3_url: string;
  read_only: boolean;
  /** The buckets that the key is limited to, if any. */
  buckets: string[];
  /** Whether the account is a user who may create and change keys of their own. */
  manages_keys?: boolean;
  /** Whether it may create a bucket of some name. */
  creates_buckets: boolean;
  /** The admin methods that it may call; with "own", only for what belongs to its account. */
  methods: Partial<Record<UnaryMethod | StreamingMethod, "own" | "all">>;
}

/** Whether the pages show what a method says about the whole store. A policy can allow only some of the methods. */
export function sees({ role, methods }: Session, method: keyof Session["methods"]): boolean {
  return role !== "user" && methods[method] === "all";
}

/** Whether it has the page “Deleted data”, which lists deleted buckets. */
export function seesDeletedBuckets(session: Session): boolean {
  const { methods, creates_buckets } = session;
  return sees(session, "ListDeletedBuckets") || (methods.ListDeletedBuckets === "own" && creates_buckets);
}

export const SessionContext = createContext<Session | null>(null);

/** The current session. Every page except the login page has one. */
export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("useSession() needs a session");
  return session;
}

export function useSees(method: keyof Session["methods"]): boolean {
  return sees(useSession(), method);
}
