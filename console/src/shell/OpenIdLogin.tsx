// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Divider } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { apiJson } from "../api";
import { ErrorAlert } from "../ui";

interface Provider {
  name: string;
  display_name: string;
  console_url: string;
}

/** The buttons of the OpenID providers, and the reason why the last login at one failed. */
export function OpenIdLogin() {
  const [returned] = useState(() => new URLSearchParams(window.location.search).get("login") === "failed");
  useEffect(() => {
    if (returned) window.history.replaceState(null, "", `./${window.location.hash}`);
  }, [returned]);
  const { data } = useQuery({
    queryKey: ["openid"],
    queryFn: () => apiJson<{ providers: Provider[]; error?: string }>("api/openid"),
    staleTime: Number.POSITIVE_INFINITY,
  });
  const start = useMutation({
    mutationFn: async ({ name, console_url }: Provider) => {
      // The cookie that binds the login would not reach the provider's redirect address.
      if (new URL(console_url).origin !== window.location.origin)
        throw new Error(`To log in this way, open the console at ${console_url}`);
      const { url } = await apiJson<{ url: string }>("api/openid", { provider: name });
      window.location.assign(url);
    },
  });
  if (!data) return null;
  return (
    <>
      {returned && data.error && start.isIdle && (
        <Alert color="red" title="The login failed">
          {data.error}
        </Alert>
      )}
      <ErrorAlert error={start.error} />
      {data.providers.map((provider) => (
        <Button
          key={provider.name}
          variant="default"
          loading={start.isPending && start.variables === provider}
          onClick={() => start.mutate(provider)}
        >
          Continue with {provider.display_name || (provider.name === "default" ? "single sign-on" : provider.name)}
        </Button>
      ))}
      {data.providers.length > 0 && <Divider label="or" />}
    </>
  );
}
