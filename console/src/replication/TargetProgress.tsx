// SPDX-License-Identifier: Apache-2.0

import { Alert, Badge, Group, Stack, Text } from "@mantine/core";
import type { ReplicationProgress, SettingsProgress } from "../api/admin_types";
import { Name } from "../buckets/Name";
import { ErrorAlert, formatBytes, formatCount, formatTime, WarningAlerts, withoutFlags } from "../ui";
import { LastCheck } from "./LastCheck";
import { Limitations } from "./Limitations";
import { completeText, stateOf } from "./progress";

export function TargetProgress({ progress }: { progress: ReplicationProgress }) {
  const { pending_keys, pending_bytes, failing_keys, failures } = progress;
  const { label, color } = stateOf([progress]);
  return (
    <>
      <Group gap="2px 8px" mt={6}>
        <Badge color={color}>{label}</Badge>
        <span>{completeText(progress.complete_unix_ms)}</span>
        {pending_keys > 0 && (
          <Text span inherit c="dimmed">
            {formatCount(pending_keys, "key")} pending ({formatBytes(pending_bytes)})
          </Text>
        )}
      </Group>
      <Limitations label="Without" limitations={progress.limitations.filter((one) => one.affects_objects)} />
      <LastCheck check={progress.check} />
      <ErrorAlert error={progress.destination_error} />
      {failing_keys > 0 && (
        <Alert color="red" role="group" mt="xs" title={`${formatCount(failing_keys, "key")} failing`} className="wrap">
          <Stack gap={6}>
            {failures.map(({ key, error, attempts, since_unix_ms }) => (
              <div key={key}>
                <b>
                  <Name>{key}</Name>
                </b>
                : {withoutFlags(error)}
                <Text size="xs">
                  Pending since {formatTime(since_unix_ms)} · {formatCount(attempts, "attempt")}
                </Text>
              </div>
            ))}
            {failing_keys > failures.length && failures.length > 0 && (
              <div>and {formatCount(failing_keys - failures.length)} more</div>
            )}
          </Stack>
        </Alert>
      )}
    </>
  );
}

const SETTINGS_STATES: Record<string, string> = {
  complete: "Users, keys and bucket settings are up to date.",
  pending: "Users, keys and bucket settings are being copied.",
  failing: "Users, keys and bucket settings are not up to date.",
  unsupported: "Users, keys and bucket settings are kept only for a restore, because the destination is not a Ballast.",
};

/** What a rule for all buckets copies besides objects. */
export function SettingsState({ progress }: { progress?: SettingsProgress }) {
  if (!progress) return null;
  return (
    <>
      <Text size="sm" mt={6}>
        {SETTINGS_STATES[progress.state]}
      </Text>
      <ErrorAlert error={progress.state === "failing" && progress.error} />
      <ErrorAlert error={progress.description_error} />
      <WarningAlerts warnings={progress.warnings} />
    </>
  );
}
