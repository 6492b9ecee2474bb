// SPDX-License-Identifier: Apache-2.0

import { Progress, Text } from "@mantine/core";
import { capacityOf, inService } from "../cluster/disks";
import { maintenanceOf } from "../cluster/status";
import type { Cluster } from "../cluster/useCluster";
import { formatBytes, formatCount, Panel } from "../ui";
import { Facts } from "../ui/Facts";
import { CompressionSwitch } from "./CompressionSwitch";

export function Capacity({ cluster: { status, disks } }: { cluster: Cluster }) {
  const { usedBytes, totalBytes } = capacityOf(disks);
  if (disks.length === 0) {
    return (
      <Panel title="Capacity">
        <Text size="sm">Not known: no disk has reported.</Text>
      </Panel>
    );
  }
  const excluded = disks.filter((disk) => !inService(disk)).length;
  const profile = maintenanceOf(status)[0]?.protection?.profiles.find(({ bucket }) => bucket === "");
  const copies = status.settings?.default_replicas;
  const replicas = copies && (copies === 1 ? "1 copy" : `${copies} copies`);
  const usable = status.capacity?.usable_bytes;
  const deleted = maintenanceOf(status).reduce((total, group) => total + group.doomed_bytes, 0);
  return (
    <Panel title="Capacity">
      <Text size="sm" c="dimmed">
        <span className="figure">{formatBytes(usedBytes)}</span> of {formatBytes(totalBytes)} used
      </Text>
      <Progress value={totalBytes && (100 * usedBytes) / totalBytes} size="lg" mt={6} mb="md" aria-label="Used space" />
      <Facts
        facts={{
          Usable: usable !== undefined && `${formatBytes(usable)} for new objects`,
          Available: `${formatBytes(totalBytes - usedBytes)} on ${formatCount(disks.filter(inService).length, "disk")}`,
          "Not counted": excluded > 0 && `${formatCount(excluded, "disk")} out of service`,
          "Kept for undo": deleted > 0 && `${formatBytes(deleted)}, counted as available`,
          "Large objects": profile?.parity_fragments
            ? `${profile.data_fragments}+${profile.parity_fragments} erasure coding`
            : replicas,
          "Small objects": replicas && profile?.parity_fragments ? `${replicas}, then erasure coding` : replicas,
        }}
      />
      {status.settings && <CompressionSwitch settings={status.settings} />}
    </Panel>
  );
}
