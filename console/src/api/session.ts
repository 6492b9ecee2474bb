// SPDX-License-Identifier: Apache-2.0

import { createContext, useContext } from "react";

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
  may_trace: boolean;
  may_read_log: boolean;
  may_see_usage: boolean;
}

export const SessionContext = createContext<Session | null>(null);

/** The current session. Every page except the login page has one. */
export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("useSession() needs a session");
  return session;
}
