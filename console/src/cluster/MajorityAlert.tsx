// SPDX-License-Identifier: Apache-2.0

import { Alert } from "@mantine/core";
import { useLacksMajority } from "./queries";

/** Explains on every page why requests hang or fail while a group has no leader. */
export function MajorityAlert() {
  return (
    useLacksMajority() && (
      <Alert color="red" title="The cluster waits for a majority" mb="md">
        Too few voters respond to elect a leader. Start or reconnect the missing machines; the store then continues by
        itself.
      </Alert>
    )
  );
}
