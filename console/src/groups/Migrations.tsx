// SPDX-License-Identifier: Apache-2.0

import { Group, Progress, Stack, Text } from "@mantine/core";
import { useLiveCommand } from "../cluster/queries";
import { ErrorAlert, formatBytes, formatDuration, Panel } from "../ui";
import { ShortList } from "../ui/ShortList";

interface Migration {
  shard: number;
  config_version: number;
  from_group: number;
  to_group: number;
  phase: string;
  bytes: number;
  image_bytes: number;
  since_ms: number;
  waiting_for: string;
}

const phases: Record<string, string> = {
  PHASE_COPYING: "Copying",
  PHASE_CATCHING_UP: "Catching up",
  PHASE_INSTALLED: "Installed",
};

function MigrationRow({ migration }: { migration: Migration }) {
  const { shard, from_group, to_group, phase, bytes, image_bytes, since_ms, waiting_for } = migration;
  const title = `Shard ${shard}: group ${from_group} to group ${to_group}`;
  const state = waiting_for ? `Waiting for ${waiting_for}` : (phases[phase] ?? "Waiting");
  const amount = image_bytes > 0 && `${formatBytes(bytes)} of ${formatBytes(image_bytes)}`;
  return (
    <Stack component="li" gap={3}>
      <Group justify="space-between" gap={0}>
        <Text size="sm" fw={600}>
          {title}
        </Text>
        <Text size="sm" c="dimmed" className="wrap">
          {[state, amount, `started ${formatDuration(since_ms / 1000)} ago`].filter(Boolean).join(" · ")}
        </Text>
      </Group>
      <Progress size="sm" value={image_bytes && (100 * bytes) / image_bytes} aria-label={title} />
    </Stack>
  );
}

export function Migrations() {
  const { data, error } = useLiveCommand<{ migrations: Migration[] }>("migrations");
  const isWaiting = (migration: Migration) => Number(!phases[migration.phase]);
  const migrations = [...(data?.migrations ?? [])].sort((a, b) => isWaiting(a) - isWaiting(b));
  return (
    <Panel title="Migrations">
      <ErrorAlert error={error} />
      {data && migrations.length === 0 && (
        <Text size="sm" c="dimmed">
          No shard is migrating. Shards migrate when a group joins or leaves.
        </Text>
      )}
      <ShortList
        items={migrations.map((one) => <MigrationRow key={`${one.shard} ${one.config_version}`} migration={one} />)}
      />
    </Panel>
  );
}
