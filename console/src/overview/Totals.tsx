// SPDX-License-Identifier: Apache-2.0

import { Paper, SimpleGrid, Text } from "@mantine/core";
import type { Status } from "../cluster/status";
import { formatBytes, formatCount } from "../ui";

/** What the store holds, and what still fits. */
export function Totals({ status: { space, capacity } }: { status: Status }) {
  const totals = [
    { label: "Buckets", value: space?.buckets, format: formatCount },
    { label: "Objects", value: space?.objects, format: formatCount },
    { label: space?.unsized_objects ? "Stored, at least" : "Stored", value: space?.object_bytes, format: formatBytes },
    { label: "Left for new objects", value: capacity?.usable_bytes, format: formatBytes },
  ];
  return (
    <Paper component="section" aria-label="Totals" withBorder px="md" py="sm">
      <SimpleGrid component="dl" cols={{ base: 2, sm: 4 }} m={0}>
        {totals.map(({ label, value, format }) => (
          <div key={label}>
            <Text component="dt" size="sm" c="dimmed">
              {label}
            </Text>
            <dd className="figure">{value === undefined ? "–" : format(value)}</dd>
          </div>
        ))}
      </SimpleGrid>
    </Paper>
  );
}
