// SPDX-License-Identifier: Apache-2.0

import { apiJson, setCsrfToken } from "../api/http";
import type { Session } from "../api/session";

/** The session that the cookie belongs to, if any. It is requested while the rest of the bundle initializes. */
export const resumedSession: Promise<Session | null> = apiJson<Session>("api/session").then(
  (session) => {
    setCsrfToken(session.csrf);
    return session;
  },
  () => null,
);
