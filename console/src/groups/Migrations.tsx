// SPDX-License-Identifier: Apache-2.0

import { Group, Progress, Stack, Text } from "@mantine/core";
import type { MigrationInfo, MigrationInfoPhase } from "../api/admin_types";
import { useMigrations } from "../cluster/queries";
import { ErrorAlert, formatBytes, formatDuration, Panel, WarningAlerts } from "../ui";
import { ShortList } from "../ui/ShortList";

const phases: Partial<Record<MigrationInfoPhase, string>> = {
  PHASE_COPYING: "Copying",
  PHASE_CATCHING_UP: "Catching up",
  PHASE_INSTALLED: "Installed",
};

function MigrationRow({ migration }: { migration: MigrationInfo }) {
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
  const { data, error } = useMigrations();
  const isWaiting = (migration: MigrationInfo) => Number(!phases[migration.phase]);
  const migrations = [...(data?.migrations ?? [])].sort((a, b) => isWaiting(a) - isWaiting(b));
  return (
    <Panel title="Migrations">
      <ErrorAlert error={error} />
      <WarningAlerts warnings={data?.warnings} />
      {data?.warnings.length === 0 && migrations.length === 0 && (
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
