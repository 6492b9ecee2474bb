// SPDX-License-Identifier: Apache-2.0

import { ModalsProvider } from "@mantine/modals";
import { useQueryClient } from "@tanstack/react-query";
import { useCallback, useEffect, useState } from "react";
import { apiJson, setCsrfToken, setSessionEndHandler } from "../api/http";
import { type Session, SessionContext } from "../api/session";
import { notifyError } from "../ui";
import { Login } from "./Login";
import { Shell } from "./Shell";

/** Shows the login page or the console. Nothing that one session loaded is kept for the next. */
export function App() {
  const queries = useQueryClient();
  // Undefined until the server has said whether the cookie belongs to a session.
  const [session, setSession] = useState<Session | null>();

  const begin = useCallback(
    (started: Session) => {
      queries.clear();
      setCsrfToken(started.csrf);
      setSession(started);
    },
    [queries],
  );

  useEffect(() => {
    const end = () => setSession(null);
    setSessionEndHandler(end);
    apiJson<Session>("/api/session").then(begin, end);
  }, [begin]);

  if (session === undefined) return null;
  if (session === null) return <Login onLogin={begin} />;
  const logout = () => apiJson("/api/logout", {}).then(() => window.location.replace("/"), notifyError);
  return (
    <SessionContext value={session}>
      <ModalsProvider>
        <Shell onLogout={logout} />
      </ModalsProvider>
    </SessionContext>
  );
}
