// SPDX-License-Identifier: Apache-2.0

import { Paper } from "@mantine/core";

export function NoPreview({ reason }: { reason: string }) {
  return (
    <Paper bg="var(--page)" p="xl" ta="center" fz="sm" c="dimmed">
      {reason}
    </Paper>
  );
}
