// SPDX-License-Identifier: Apache-2.0

import { Alert, Text } from "@mantine/core";
import type { CopyCheck } from "../api/admin_types";
import { Name } from "../buckets/Name";
import { ErrorAlert, formatBytes, formatCount, formatTime, WarningAlerts } from "../ui";

function summaryOf(check?: CopyCheck): string {
  if (!check?.finished_unix_ms) return "Not checked yet";
  const work = `${formatCount(check.keys, "key")} compared, ${formatBytes(check.read_bytes)} read`;
  return `Checked ${formatTime(check.finished_unix_ms)}: ${work}`;
}

function warningsOf({ lost_bucket, repaired_keys, expired_keys, unread_keys }: CopyCheck): string[] {
  return [
    lost_bucket ? "The remote bucket was gone, so the copy started again." : "",
    repaired_keys > 0 ? `${formatCount(repaired_keys, "key")} lost or damaged, and sent again.` : "",
    expired_keys > 0 ? `${formatCount(expired_keys, "key")} removed by the destination's lifecycle rules.` : "",
    unread_keys > 0 ? `${formatCount(unread_keys, "key")} could not be read.` : "",
  ].filter(Boolean);
}

/** What the background check has found at one target. */
export function LastCheck({ check }: { check?: CopyCheck }) {
  return (
    <>
      <Text size="xs" c="dimmed" mt={4}>
        {summaryOf(check)}
      </Text>
      <ErrorAlert error={check?.error && `The check failed: ${check.error}`} />
      {check && <WarningAlerts warnings={warningsOf(check)} />}
      {check && check.differing_keys > 0 && (
        <Alert
          color="red"
          role="group"
          mt="xs"
          title={`${formatCount(check.differing_keys, "key")} missing or different, and not repaired`}
          className="wrap"
        >
          {check.differences.map(({ key, detail }) => (
            <div key={key}>
              <b>
                <Name>{key}</Name>
              </b>
              : {detail}
            </div>
          ))}
        </Alert>
      )}
    </>
  );
}
