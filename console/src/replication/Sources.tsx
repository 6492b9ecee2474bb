// SPDX-License-Identifier: Apache-2.0

import { Badge, Code, Group, Stack, Text } from "@mantine/core";
import type { CopySource, ReplicationStatus } from "../api/admin_types";
import { formatBytes, formatCount, formatTime, Panel } from "../ui";
import { ShortList } from "../ui/ShortList";
import { completeText } from "./progress";

function Command({ children }: { children: string }) {
  return <Code style={{ userSelect: "all" }}>{children}</Code>;
}

function Source({ source }: { source: CopySource }) {
  const { name, bucket, source_bucket, state } = source;
  return (
    <Stack component="li" gap={0} className="wrap">
      <Group gap="2px 8px">
        <Text fw={600}>{bucket ? `${bucket} from ${name}/${source_bucket}` : `All buckets from ${name}`}</Text>
        {state === "silent" && <Badge color="red">Silent</Badge>}
        {state === "ended" && <Badge color="gray">Rule removed</Badge>}
      </Group>
      <Text size="sm">{completeText(source.complete_unix_ms)}</Text>
      <Text size="xs" c="dimmed">
        Last report {formatTime(source.reported_unix_ms)}
        {source.partial && " · Its rules leave out some objects"}
      </Text>
    </Stack>
  );
}

/** The stores that replicate to this one. Renders nothing if there are none. */
export function Sources({ status }: { status?: ReplicationStatus }) {
  if (!status?.sources.length) return null;
  const whole = status.sources.some(({ bucket }) => !bucket);
  return (
    <Panel title={whole ? "This store is a copy" : "Copies in this store"}>
      <Stack gap="sm">
        <ShortList
          items={status.sources.map((source) => (
            <Source key={`${source.cluster_id}/${source.source_bucket}/${source.bucket}`} source={source} />
          ))}
        />
        {whole ? (
          <Text size="sm">
            If the source is lost, run <Command>ballast replicate takeover</Command> here. For a planned switch, run{" "}
            <Command>ballast replicate switch</Command> at the source.
          </Text>
        ) : (
          <Text size="sm">
            If the source is lost, remove its key here and give the applications keys of this store.
          </Text>
        )}
        {status.retained_objects > 0 && (
          <Text size="sm">
            {formatCount(status.retained_objects, "object")} ({formatBytes(status.retained_bytes)}) deleted at the
            source can be restored here. <Command>ballast free --retained 30d</Command> erases those older than 30 days.
          </Text>
        )}
      </Stack>
    </Panel>
  );
}
