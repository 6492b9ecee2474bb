// SPDX-License-Identifier: Apache-2.0

import { Group, Progress, Stack, Text, ThemeIcon } from "@mantine/core";
import { IconArrowBarUp, IconBandage, IconCheck, IconScale, IconTransform } from "@tabler/icons-react";
import { ShortList } from "../ui/ShortList";
import { maintenanceOf } from "./status";
import type { Cluster } from "./useCluster";
import { rebalanceNote, type Task } from "./work";

const kinds = {
  repair: { Icon: IconBandage, color: "orange" },
  drain: { Icon: IconArrowBarUp, color: "indigo" },
  rebalance: { Icon: IconScale, color: "sea" },
  conversion: { Icon: IconTransform, color: "sea" },
};

function TaskRow({ task }: { task: Task }) {
  const { Icon, color } = kinds[task.kind];
  return (
    <Group component="li" wrap="nowrap" align="flex-start" gap="sm">
      <ThemeIcon variant="light" color={color} size="lg">
        <Icon size={20} />
      </ThemeIcon>
      <Stack gap={3} flex={1} miw={0} className="wrap">
        <Group justify="space-between" gap={0}>
          <Text size="sm" fw={600}>
            {task.title}
          </Text>
          <Text size="sm">
            {task.amount} · <b>{task.timeLeft}</b>
          </Text>
        </Group>
        {task.progressPct !== undefined && (
          <Progress value={task.progressPct} color={color} size="sm" aria-label={task.title} />
        )}
        <Text size="xs" c="dimmed">
          {task.reason}
        </Text>
      </Stack>
    </Group>
  );
}

/** What the store is repairing or moving, why, and for how long. */
export function Tasks({ cluster: { tasks, status } }: { cluster: Cluster }) {
  if (tasks.length > 0) return <ShortList items={tasks.map((task) => <TaskRow key={task.key} task={task} />)} />;
  if (status.maintenance.length === 0 || maintenanceOf(status).some((group) => group.repair?.shards_unsettled)) {
    return <Text size="sm">Not known yet: waiting for masters and disks to report.</Text>;
  }
  if (status.redundancy?.objects_unavailable) {
    return (
      <Text size="sm" fw={600} c="red">
        Some data cannot be repaired until the failed disks return.
      </Text>
    );
  }
  return (
    <Group wrap="nowrap" gap="sm">
      <ThemeIcon variant="light" size="lg">
        <IconCheck size={20} />
      </ThemeIcon>
      <div>
        <Text size="sm" fw={600}>
          Nothing is being repaired or moved
        </Text>
        <Text size="xs" c="dimmed">
          {rebalanceNote(status)}
        </Text>
      </div>
    </Group>
  );
}
