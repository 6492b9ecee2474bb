// SPDX-License-Identifier: Apache-2.0

import { ModalsProvider } from "@mantine/modals";
import { useQueryClient } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { apiJson, setCsrfToken, setSessionEndHandler } from "../api/http";
import { type Session, SessionContext } from "../api/session";
import { resumeUploads, suspendUploads } from "../buckets/uploads/useUploads";
import { notifyError } from "../ui";
import { Login } from "./Login";
import { Shell } from "./Shell";

/**
 * Shows the login page or the console. Nothing that one session loaded is kept for the next.
 * `resumed` is the session that the cookie belongs to, if any.
 */
export function App({ resumed }: { resumed: Session | null }) {
  const queries = useQueryClient();
  const [session, setSession] = useState(resumed);
  const [ended, setEnded] = useState(false);

  const begin = (started: Session) => {
    queries.clear();
    setCsrfToken(started.csrf);
    resumeUploads(started);
    setSession(started);
  };

  useEffect(() => {
    setSessionEndHandler(() => {
      if (session) setEnded(true);
      suspendUploads();
      setSession(null);
    });
  }, [session]);

  if (session === null) return <Login ended={ended} onLogin={begin} />;
  const logout = () => apiJson("api/logout", {}).then(() => window.location.replace("./"), notifyError);
  return (
    <SessionContext value={session}>
      <ModalsProvider>
        <Shell onLogout={logout} />
      </ModalsProvider>
    </SessionContext>
  );
}
