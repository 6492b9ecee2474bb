// SPDX-License-Identifier: Apache-2.0

import { Alert } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { IconAlertCircle, IconAlertTriangle } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { isStale } from "../api/http";
import { withoutFlags } from "./flags";

function messageOf(error: unknown): string {
  return withoutFlags(error instanceof Error ? error.message : String(error));
}

interface Props {
  error: unknown;
  title?: string;
  /** What to do if a save was refused as stale. */
  ifStale?: ReactNode;
}

/** Renders nothing if there is no error. */
export function ErrorAlert({ error, title, ifStale = "Check its present state, and try again." }: Props) {
  if (!error) return null;
  if (isStale(error)) {
    return (
      <Alert color="red" icon={<IconAlertCircle />} title="Not saved" my="sm">
        This has been changed since you opened it. {ifStale}
      </Alert>
    );
  }
  return (
    <Alert color="red" icon={<IconAlertCircle />} title={title} my="sm" style={{ overflowWrap: "anywhere" }}>
      {messageOf(error)}
    </Alert>
  );
}

function sentenceOf(warning: string): string {
  const text = withoutFlags(warning.replace(/^warning: /, ""));
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** The `warnings` of a response of the admin service. */
export function WarningAlerts({ warnings = [] }: { warnings?: string[] }) {
  return [...new Set(warnings)].map((warning) => (
    <Alert key={warning} color="orange" icon={<IconAlertTriangle />} my="sm" style={{ overflowWrap: "anywhere" }}>
      {sentenceOf(warning)}
    </Alert>
  ));
}

/** For the warnings of a change whose dialog closes. They stay until they are dismissed. */
export function notifyWarnings(warnings: string[]) {
  for (const warning of warnings)
    notifications.show({ color: "orange", message: sentenceOf(warning), autoClose: false });
}

export function notifyError(error: unknown, title?: string) {
  notifications.show({ color: "red", title, message: messageOf(error), autoClose: 15_000 });
}
