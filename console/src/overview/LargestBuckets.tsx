// SPDX-License-Identifier: Apache-2.0

import { Anchor, Group, Skeleton, Stack, Text } from "@mantine/core";
import { Link } from "react-router";
import { bucketPath } from "../buckets/paths";
import { objectsText } from "../buckets/UsageParts";
import { useLiveCall } from "../cluster/queries";
import { ErrorAlert, formatBytes, Panel } from "../ui";
import { SpaceBar } from "./SpaceBar";
import { dataParts, sumOf } from "./spaceParts";

const bucketsShown = 5;

/** By all their data, in the colors of the Space panel. */
export function LargestBuckets() {
  const { data, error } = useLiveCall("ListBuckets", {}, { slowdown: () => 5 });
  const largest = (data?.buckets ?? [])
    .map((bucket) => {
      const parts = dataParts({ ...bucket, undo_bytes: bucket.undo?.deleted_bytes ?? 0 });
      return { bucket, parts, bytes: sumOf(parts) };
    })
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, bucketsShown);
  const all = (
    <Anchor component={Link} to="/buckets" size="sm">
      Browse
    </Anchor>
  );
  return (
    <Panel title="Largest buckets" aside={all}>
      <ErrorAlert error={data ? null : error} />
      {!data && !error && <Skeleton h={120} />}
      {data?.buckets.length === 0 && (
        <Text size="sm" c="dimmed">
          No buckets yet.
        </Text>
      )}
      <Stack component="ul" gap="md" m={0} p={0} style={{ listStyle: "none" }}>
        {largest.map(({ bucket, parts, bytes }) => (
          <li key={bucket.name}>
            <Group gap="xs" wrap="nowrap" align="baseline" mb={6}>
              <Anchor
                component={Link}
                to={bucketPath(bucket.name)}
                size="sm"
                fw={500}
                c="inherit"
                title={bucket.name}
                truncate
              >
                {bucket.name}
              </Anchor>
              <Text size="xs" c="dimmed" flex="1 0 auto">
                {objectsText(bucket, "object")}
              </Text>
              <Text size="sm" flex="none">
                {formatBytes(bytes)}
              </Text>
            </Group>
            <SpaceBar
              parts={parts}
              style={{ height: 6, minWidth: 6, width: `${(100 * bytes) / (largest[0]?.bytes || 1)}%` }}
            />
          </li>
        ))}
      </Stack>
    </Panel>
  );
}
