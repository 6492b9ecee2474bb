// SPDX-License-Identifier: Apache-2.0

import { Alert } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { IconAlertCircle } from "@tabler/icons-react";

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Renders nothing if there is no error. */
export function ErrorAlert({ error, title }: { error: unknown; title?: string }) {
  if (!error) return null;
  return (
    <Alert color="red" icon={<IconAlertCircle />} title={title} my="sm" style={{ overflowWrap: "anywhere" }}>
      {messageOf(error)}
    </Alert>
  );
}

export function notifyError(error: unknown, title?: string) {
  notifications.show({ color: "red", title, message: messageOf(error), autoClose: 15_000 });
}
