// SPDX-License-Identifier: Apache-2.0

// First, so that its request is sent first.
import "./shell/resume";
import "@mantine/core/styles.css";
import "@mantine/charts/styles.css";
import "@mantine/dropzone/styles.css";
import "@mantine/notifications/styles.css";
import "./shell/theme.css";

import { MantineProvider } from "@mantine/core";
import { Notifications } from "@mantine/notifications";
import { QueryClient, QueryClientProvider } from "@tanstack/react-query";
import { setNonce } from "get-nonce";
import { createRoot } from "react-dom/client";
import { HashRouter } from "react-router";
import { prefetchListing } from "./buckets/browse/pageQuery";
import { App } from "./shell/App";
import { resumedSession } from "./shell/resume";
import { cssVariables, theme } from "./shell/theme";

// The content security policy allows only style elements with this nonce. Dialogs get it through get-nonce.
const nonce = document.querySelector<HTMLMetaElement>('meta[name="style-nonce"]')?.content ?? "";
setNonce(nonce);

// The server is often reachable when the browser considers itself offline.
const queries = new QueryClient({
  defaultOptions: { queries: { retry: false, networkMode: "always" }, mutations: { networkMode: "always" } },
});

prefetchListing(queries, window.location.hash.slice(1));

resumedSession.then((session) =>
  createRoot(document.getElementById("root") as HTMLElement).render(
    <MantineProvider
      theme={theme}
      cssVariablesResolver={cssVariables}
      defaultColorScheme="auto"
      getStyleNonce={() => nonce}
    >
      <QueryClientProvider client={queries}>
        {/* In a transition, a field whose text is in the address would lose keystrokes. */}
        <HashRouter useTransitions={false}>
          <Notifications />
          <App resumed={session} />
        </HashRouter>
      </QueryClientProvider>
    </MantineProvider>,
  ),
);
