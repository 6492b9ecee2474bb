// SPDX-License-Identifier: Apache-2.0

import {
  Alert,
  Button,
  Center,
  Group,
  Paper,
  PasswordInput,
  SegmentedControl,
  Stack,
  Text,
  TextInput,
  Title,
} from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { apiJson, type Session } from "../api";
import { useMissingUploads } from "../buckets/uploads/useUploads";
import { hasStatus } from "../s3/error";
import { ErrorAlert, formatCount } from "../ui";
import { OpenIdLogin } from "./OpenIdLogin";

const METHODS = {
  directory: {
    label: "Directory account",
    name: { name: "username", label: "User name" },
    secret: { name: "password", label: "Password" },
    help: "Use your name and password in your organization's directory (LDAP or Active Directory).",
  },
  key: {
    label: "S3 key",
    name: { name: "access_key", label: "Access key" },
    secret: { name: "secret_key", label: "Secret key" },
    help: "Use any S3 access key of this store. The console has the same permissions as the key.",
  },
};

/** `ended` says that the user was logged in, and did not log out. */
export function Login({ ended, onLogin }: { ended: boolean; onLogin: (session: Session) => void }) {
  const hasDirectory = useQuery({
    queryKey: ["login"],
    queryFn: async () => (await apiJson<{ directory: boolean }>("api/login")).directory,
    staleTime: Number.POSITIVE_INFINITY,
  }).data;
  const missingUploads = useMissingUploads();
  const [chosen, choose] = useState<string>();
  const method = hasDirectory && chosen !== "key" ? "directory" : "key";
  const { name, secret, help } = METHODS[method];
  const login = useMutation({
    mutationFn: (form: FormData) => {
      const send = (text: string) =>
        apiJson<Session>("api/login", { [name.name]: String(form.get(name.name)).trim(), [secret.name]: text });
      const entered = String(form.get(secret.name));
      if (method !== "key" || entered === entered.trim()) return send(entered);
      // The spaces were probably pasted by accident, but a secret from MinIO can have them.
      return send(entered.trim()).catch((error) => (hasStatus(error, 401) ? send(entered) : Promise.reject(error)));
    },
    onSuccess: onLogin,
  });
  return (
    <Center component="main" mih="100dvh" p="md" className="login">
      <Paper p="xl" w={380} maw="100%" shadow="xl">
        <form
          onSubmit={(event) => {
            event.preventDefault();
            login.mutate(new FormData(event.currentTarget));
          }}
        >
          <Stack>
            <Group gap="sm">
              <img src="favicon.svg" alt="" width={36} height={36} />
              <Title order={1}>Ballast</Title>
            </Group>
            {ended && login.isIdle && (
              <Alert color="orange" title="Your session has ended">
                It timed out, the server restarted, or your account or access key expired or was changed or removed.
              </Alert>
            )}
            {missingUploads > 0 && (
              <Alert color="orange" title={`${formatCount(missingUploads, "file")} not uploaded yet`}>
                The upload continues if you log in as before, with a key or a directory account, and without leaving
                this page.
              </Alert>
            )}
            <OpenIdLogin />
            {hasDirectory && (
              <SegmentedControl
                aria-label="Log in with"
                data={Object.entries(METHODS).map(([value, { label }]) => ({ value, label }))}
                value={method}
                onChange={(next) => {
                  choose(next);
                  login.reset();
                }}
              />
            )}
            <TextInput
              {...name}
              autoComplete="username"
              autoCapitalize="none"
              spellCheck={false}
              required
              withAsterisk={false}
              autoFocus
            />
            <PasswordInput {...secret} autoComplete="current-password" required withAsterisk={false} />
            <ErrorAlert error={login.error} />
            <Button type="submit" loading={login.isPending}>
              Log in
            </Button>
            <Text size="xs" c="dimmed">
              {help}
            </Text>
          </Stack>
        </form>
      </Paper>
    </Center>
  );
}
