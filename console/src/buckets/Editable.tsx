// SPDX-License-Identifier: Apache-2.0

import { type ReactNode, useMemo } from "react";
import { SessionContext, useSession } from "../api/session";

/** Unless `when` holds, the children appear as they do for a read-only key. */
export function Editable({ when, children }: { when: boolean; children: ReactNode }) {
  const session = useSession();
  const shown = useMemo(() => (when ? session : { ...session, read_only: true }), [session, when]);
  return <SessionContext value={shown}>{children}</SessionContext>;
}
