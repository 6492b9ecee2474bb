// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Center, Group, Paper, PasswordInput, Stack, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { apiJson, type Session } from "../api";
import { ErrorAlert } from "../ui";
import { OpenIdLogin } from "./OpenIdLogin";

/** `ended` says that the user was logged in, and did not log out. */
export function Login({ ended, onLogin }: { ended: boolean; onLogin: (session: Session) => void }) {
  const login = useMutation({
    mutationFn: (form: FormData) =>
      apiJson<Session>("api/login", {
        access_key: String(form.get("access_key")).trim(),
        secret_key: form.get("secret_key"),
      }),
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
                It timed out, the server restarted, or your access key expired or was changed or removed.
              </Alert>
            )}
            <OpenIdLogin />
            <TextInput
              name="access_key"
              label="Access key"
              autoComplete="username"
              autoCapitalize="none"
              spellCheck={false}
              required
              withAsterisk={false}
              autoFocus
            />
            <PasswordInput
              name="secret_key"
              label="Secret key"
              autoComplete="current-password"
              required
              withAsterisk={false}
            />
            <ErrorAlert error={login.error} />
            <Button type="submit" loading={login.isPending}>
              Log in
            </Button>
            <Text size="xs" c="dimmed">
              Use any S3 access key of this store. The console has the same permissions as the key.
            </Text>
          </Stack>
        </form>
      </Paper>
    </Center>
  );
}
