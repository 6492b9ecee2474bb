// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Badge, Group, Paper, Text, Title } from "@mantine/core";
import { IconDatabase, IconServer, IconTrash } from "@tabler/icons-react";
import { Link } from "react-router";
import { capacityOf, conditions, type Disk, shortNameOf } from "../cluster/disks";
import type { Machine } from "../cluster/machines";
import { formatBytes } from "../ui";
import type { Flow } from "./flows";
import { MetadataDirectories } from "./MetadataDirectories";
import { describeDisk, Tank } from "./Tank";

const flowLabels = { in: "Filling", out: "Emptying" };

function DiskLink({ disk, name, flow }: { disk: Disk; name: string; flow?: Flow }) {
  const healthy = disk.condition === "healthy";
  const activity = flow ? flowLabels[flow.direction] : formatBytes(disk.report?.capacity_bytes ?? 0);
  const description = describeDisk(disk, flow);
  return (
    <Link
      className="plain disk"
      to={`/disks/${encodeURIComponent(disk.id)}`}
      title={description}
      aria-label={description}
    >
      <span className="disk-usage">{disk.condition === "failed" ? "–" : `${Math.round(disk.usedPct)}%`}</span>
      <Tank disk={disk} flow={flow} large />
      <span className="disk-name">
        {disk.hasMetadata && <IconDatabase size={12} />}
        {name}
      </span>
      <Text span size="xs" truncate fw={healthy ? 400 : 600} c={healthy ? "dimmed" : conditions[disk.condition].color}>
        {healthy ? activity : conditions[disk.condition].label}
      </Text>
    </Link>
  );
}

interface Props {
  machine: Machine;
  flows: Map<string, Flow>;
  /** Absent if the machine cannot be removed. */
  onRemove?: () => void;
}

export function MachineCard({ machine, flows, onRemove }: Props) {
  const { name, host, zone, node, disks, metadataDirectories } = machine;
  const { usedBytes, totalBytes } = capacityOf(disks);
  const facts = [
    host !== name && host,
    zone && zone !== name && `zone ${zone}`,
    totalBytes > 0 && `${formatBytes(totalBytes - usedBytes)} of ${formatBytes(totalBytes)} available`,
  ];
  return (
    <Paper component="section" aria-label={name} withBorder p="md">
      <Group wrap="nowrap" gap="xs" mb="md" align="flex-start">
        <IconServer size={20} color="var(--mantine-color-dimmed)" />
        <div className="wrap" style={{ flex: 1 }}>
          <Title order={2}>{name}</Title>
          <Text size="xs" c="dimmed">
            {facts.filter(Boolean).join(" · ")}
          </Text>
        </div>
        {node && !node.alive && <Badge color="red">Down</Badge>}
        {node?.state === "leaving" && <Badge color="indigo">Leaving</Badge>}
        {onRemove && (
          <ActionIcon
            variant="subtle"
            color="gray"
            aria-label={`Remove machine ${name}`}
            title="Remove machine"
            onClick={onRemove}
          >
            <IconTrash size={16} />
          </ActionIcon>
        )}
      </Group>
      <div className="machine-disks">
        {disks.map((disk) => (
          <DiskLink key={disk.id} disk={disk} name={shortNameOf(disk, disks)} flow={flows.get(disk.id)} />
        ))}
      </div>
      {metadataDirectories.length > 0 && <MetadataDirectories directories={metadataDirectories} />}
    </Paper>
  );
}
