// SPDX-License-Identifier: Apache-2.0

import { Alert, Badge, Button, Code, Group, List, Stack, Title } from "@mantine/core";
import { callAdmin, useSession } from "../api";
import { conditions, type Disk, reclaimableBytes } from "../cluster/disks";
import { useClusterChange, useLiveCall } from "../cluster/queries";
import { Tasks } from "../cluster/Tasks";
import type { Cluster } from "../cluster/useCluster";
import { confirm, ErrorAlert, formatBytes, formatCount, formatDuration, notifyWarnings } from "../ui";
import { Facts } from "../ui/Facts";
import { DiskLabel } from "./DiskLabel";

const drainEffects =
  "Its data moves to the other disks, and its space is no longer available. With fewer disks, the store may switch " +
  "to a narrower erasure code or to copies, and convert stored objects, which then take more space. " +
  "You can return the disk to service at any time.";

function DiskFacts({ disk, cluster }: { disk: Disk; cluster: Cluster }) {
  const { server, report } = disk;
  const heardMs = report?.last_heartbeat_ms_ago ?? -1;
  const sharing = cluster.disks.filter((other) => other.device === disk.device).length - 1;
  const copies = (end: "source" | "target") => {
    const own = cluster.copies.filter((copy) => copy[end]?.server_id === disk.id);
    return (
      own.length > 0 &&
      `${formatCount(own.length, "chunk")} (${[...new Set(own.map((copy) => copy.purpose))].join(", ")})`
    );
  };
  return (
    <Facts
      facts={{
        State: <Badge color={conditions[disk.condition].color}>{conditions[disk.condition].label}</Badge>,
        "Used by all files":
          !!report?.capacity_bytes &&
          `${formatBytes(report.used_bytes - reclaimableBytes(report))} of ${formatBytes(report.capacity_bytes)} (${Math.round(disk.usedPct)}%)`,
        "Ballast's data": report?.chunk_bytes !== undefined && formatBytes(report.chunk_bytes),
        "Kept for undo": !!report?.deleted_bytes && formatBytes(report.deleted_bytes),
        "After rebalancing": disk.plannedPct !== undefined && `${Math.round(disk.plannedPct)}%`,
        Device: sharing > 0 && `shared with ${sharing} other ${sharing === 1 ? "directory" : "directories"}`,
        // A failed disk reports no chunks, whatever was stored on it.
        Chunks: disk.condition !== "failed" && report !== undefined && formatCount(report.chunk_count),
        Receiving: copies("target"),
        Sending: copies("source"),
        Metadata: disk.hasMetadata && "holds a copy",
        "Last heartbeat": heardMs < 0 ? "none yet" : `${formatDuration(heardMs / 1000)} ago`,
        Address: server.address,
        Zone: server.zone,
        Label: server.label || server.media,
        Id: disk.id,
      }}
    />
  );
}

function Replacement({ disk, cluster }: { disk: Disk; cluster: Cluster }) {
  const path = disk.server.name;
  const replaced = cluster.disks.some(
    ({ id, name, condition }) => id !== disk.id && name === disk.name && condition !== "failed",
  );
  if (replaced) return <div>A new disk has its path. Remove this entry once the repair has finished.</div>;
  return (
    <List type="ordered" size="sm" mt="xs" aria-label="Replacement">
      <List.Item>Mount an empty disk in its place, and create the same directory on it.</List.Item>
      <List.Item>
        On that machine, run <Code>sudo ballast disk add {path.startsWith("/") ? path : "PATH"}</Code>
      </List.Item>
      <List.Item>When the repair has finished, remove this entry.</List.Item>
    </List>
  );
}

export function DiskDetails({ disk, cluster, onRemove }: { disk: Disk; cluster: Cluster; onRemove: () => void }) {
  const { role } = useSession();
  const draining = disk.server.state === "SERVER_STATE_DRAINING";
  const change = useClusterChange(async () =>
    notifyWarnings((await callAdmin(draining ? "UndrainServers" : "DrainServers", { servers: [disk.id] })).warnings),
  );
  const notes = useLiveCall("Explain", { subject: disk.id }).data?.notes ?? [];
  const tasks = cluster.tasks.filter(
    (task) => task.key === disk.id || (task.kind === "repair" && disk.condition === "failed"),
  );
  const toggleDrain = async () => {
    if (draining || (await confirm({ title: `Drain ${disk.name}?`, message: drainEffects, action: "Drain disk" }))) {
      change.mutate();
    }
  };
  return (
    <Stack>
      {disk.problem && (
        <Alert color={conditions[disk.condition].color} title={`Problem: ${disk.problem}`} className="wrap">
          Check the disk and its server's log.{" "}
          {cluster.status.redundancy?.objects_unavailable
            ? "Do not remove it: some objects cannot be read until failed disks return."
            : "If it will not return, replace or remove it."}
          {disk.condition === "failed" && !cluster.status.redundancy?.objects_unavailable && (
            <Replacement disk={disk} cluster={cluster} />
          )}
        </Alert>
      )}
      {disk.condition === "drained" && <Alert color="indigo">It holds no more data, and can be removed.</Alert>}
      <DiskFacts disk={disk} cluster={cluster} />
      {tasks.length > 0 && <Tasks cluster={{ ...cluster, tasks }} />}
      {notes.length > 0 && disk.condition !== "failed" && (
        <div>
          <Title order={3}>Notes from the master</Title>
          <List size="sm" mt={4} className="wrap">
            {[...new Set(notes)].map((note) => (
              <List.Item key={note}>{note}</List.Item>
            ))}
          </List>
        </div>
      )}
      {role === "admin" && <DiskLabel disk={disk} />}
      <ErrorAlert error={change.error} />
      {role === "admin" && (
        <Group gap="xs">
          {(draining || disk.condition !== "failed") && (
            <Button variant="default" loading={change.isPending} onClick={toggleDrain}>
              {draining ? "Return to service" : "Drain"}
            </Button>
          )}
          <Button variant="light" color="red" onClick={onRemove}>
            Remove
          </Button>
        </Group>
      )}
    </Stack>
  );
}
