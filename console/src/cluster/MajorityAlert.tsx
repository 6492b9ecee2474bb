// SPDX-License-Identifier: Apache-2.0

import { Alert, Text } from "@mantine/core";
import { useLostMajority } from "./queries";

/** Explains on every page why requests hang or fail while a group has no leader. */
export function MajorityAlert() {
  const lost = useLostMajority();
  return (
    lost && (
      <Alert color="red" title="The cluster waits for a majority" mb="md">
        Too few voters respond to elect a leader. Start or reconnect the missing machines; the store then continues by
        itself.
        {lost.outage && (
          <Text size="xs" mt={4} className="wrap">
            {lost.outage.text}
          </Text>
        )}
      </Alert>
    )
  );
}
