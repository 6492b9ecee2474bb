// SPDX-License-Identifier: Apache-2.0

import type { DrainState, NodeStorageStatusDisk, RegisteredServer, ServerStatus } from "../api/admin_types";
import { maintenanceOf, type Status } from "./status";

export type Condition = "healthy" | "starting" | "draining" | "drained" | "unhealthy" | "failed";

export const conditions: Record<Condition, { label: string; color: string }> = {
  healthy: { label: "Healthy", color: "sea" },
  starting: { label: "Starting", color: "gray" },
  draining: { label: "Draining", color: "indigo" },
  drained: { label: "Drained", color: "indigo" },
  unhealthy: { label: "Unhealthy", color: "orange" },
  failed: { label: "Failed", color: "red" },
};

/** A chunk server, with all that the status says about it. */
export interface Disk {
  id: string;
  /** With its machine, if there are several. */
  name: string;
  server: RegisteredServer;
  /** Absent if no master has reported on it. */
  report?: ServerStatus;
  condition: Condition;
  /** Why it is unhealthy or failed. */
  problem: string;
  usedPct: number;
  /** The part of `usedPct` that is not in this disk's directory. */
  otherPct: number;
  /** Its usage after the rebalancing that is in progress. */
  plannedPct?: number;
  /** The total over all groups. */
  drain?: DrainState;
  /** Equal for directories that share their free space. */
  device: string;
  hasMetadata: boolean;
}

export function splitAddress(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
}

/** The later of two estimates, where a negative one is unknown. */
export function laterEta(aMs: number, bMs: number): number {
  return aMs < 0 || bMs < 0 ? -1 : Math.max(aMs, bMs);
}

function drainsByServer(status: Status): Map<string, DrainState> {
  // A group that did not report may still have chunks on the disk.
  const allReported = new Set(status.members.map((member) => member.group_id)).size === status.maintenance.length;
  const drains = new Map<string, DrainState>();
  for (const drain of maintenanceOf(status).flatMap((group) => group.drains)) {
    const total = drains.get(drain.server_id) ?? { ...drain, chunks_left: 0, bytes_left: 0, done: allReported };
    drains.set(drain.server_id, {
      ...drain,
      chunks_left: total.chunks_left + drain.chunks_left,
      bytes_left: total.bytes_left + drain.bytes_left,
      progress_pct: Math.min(total.progress_pct, drain.progress_pct),
      eta_ms: laterEta(total.eta_ms, drain.eta_ms),
      done: total.done && drain.done,
      blocked: total.blocked || drain.blocked,
    });
  }
  return drains;
}

function conditionOf(
  { state }: RegisteredServer,
  report?: ServerStatus,
  directory?: NodeStorageStatusDisk,
  drain?: DrainState,
): [Condition, string] {
  if (directory?.problem) return ["failed", directory.problem];
  if (!report) return ["starting", ""];
  const { health, liveness, loading } = report;
  const complaint = health === "ok" || loading ? "" : health;
  // "stopping" is the last report of a server that is gone, and says nothing about the cause.
  if (liveness === "LIVENESS_DEAD") return ["failed", (health !== "stopping" && complaint) || "does not respond"];
  if (complaint === "stopping") return ["unhealthy", "its server has been stopped"];
  if (liveness === "LIVENESS_SUSPECT" || complaint) return ["unhealthy", complaint || "missed a heartbeat"];
  if (liveness !== "LIVENESS_ALIVE" || loading) return ["starting", ""];
  if (state === "SERVER_STATE_DRAINING") return [drain?.done ? "drained" : "draining", ""];
  return ["healthy", ""];
}

/** Names servers as `ballast` does: a path is prefixed with its zone if that is one machine, and else with its host. */
function namerFor(servers: RegisteredServer[]): (server: RegisteredServer) => string {
  const hostsByZone = new Map<string, Set<string>>();
  for (const { zone, address } of servers) {
    hostsByZone.set(zone, (hostsByZone.get(zone) ?? new Set<string>()).add(splitAddress(address).host));
  }
  return ({ name, zone, address }) => {
    const zoneIsMachine = hostsByZone.get(zone)?.size === 1;
    if (!name.startsWith("/") || (zoneIsMachine && hostsByZone.size === 1)) return name || address;
    return `${zone && zoneIsMachine ? zone : splitAddress(address).host}:${name}`;
  };
}

/** The space of deleted objects. Writes can take it, so it is not shown as used. */
export function reclaimableBytes(report?: ServerStatus): number {
  return report ? Math.min(report.used_bytes, report.deleted_bytes + report.compacting_bytes) : 0;
}

export function disksOf(status: Status): Disk[] {
  // By server id, or by host and path if the directory's server is not running.
  const directories = new Map<string, NodeStorageStatusDisk>();
  for (const member of status.members) {
    for (const disk of member.status?.node_storage?.disks ?? []) {
      directories.set(disk.server_id || splitAddress(member.address).host + disk.path, disk);
    }
  }
  const drains = drainsByServer(status);
  const planned = new Map(
    maintenanceOf(status)
      .flatMap(({ rebalance }) => (rebalance?.phase === "PHASE_MOVING" ? rebalance.servers : []))
      .map((server) => [server.server_id, server.planned_pct]),
  );
  const servers = status.servers.flatMap(({ registered: server, status: report }) =>
    server && !server.no_placement ? [{ server, report }] : [],
  );
  const nameOf = namerFor(servers.map(({ server }) => server));
  return servers.map(({ server, report }) => {
    const id = server.server_id;
    const directory = directories.get(id) ?? directories.get(splitAddress(server.address).host + server.name);
    const [condition, problem] = conditionOf(server, report, directory, drains.get(id));
    const percentOf = (bytes: number) => (report?.capacity_bytes ? (100 * bytes) / report.capacity_bytes : 0);
    const plannedPct = planned.get(id);
    const notChunks = report?.chunk_bytes === undefined ? 0 : report.used_bytes - report.chunk_bytes;
    return {
      id,
      name: nameOf(server),
      server,
      report,
      condition,
      problem,
      usedPct: percentOf((report?.used_bytes ?? 0) - reclaimableBytes(report)),
      otherPct: percentOf(Math.max(0, notChunks - (directory?.metadata_bytes ?? 0))),
      plannedPct: plannedPct && Math.max(0, plannedPct - percentOf(reclaimableBytes(report))),
      drain: drains.get(id),
      device: String(directory?.device_id || id),
      hasMetadata: directory?.metadata === "METADATA_CURRENT",
    };
  });
}

/** Whether the disk's space is available to the store. */
function inService(disk: Disk): boolean {
  return disk.condition !== "failed" && disk.server.state !== "SERVER_STATE_DRAINING";
}

/** The space of the disks in service. A device with several directories counts once. */
export function capacityOf(disks: Disk[]): { usedBytes: number; totalBytes: number } {
  const devices = new Map(disks.filter(inService).map((disk) => [disk.device, disk.report]));
  const capacity = { usedBytes: 0, totalBytes: 0 };
  for (const report of devices.values()) {
    capacity.usedBytes += report?.used_bytes ?? 0;
    capacity.totalBytes += report?.capacity_bytes ?? 0;
  }
  for (const { report } of disks.filter(inService)) {
    capacity.usedBytes -= Math.min(capacity.usedBytes, reclaimableBytes(report));
  }
  return capacity;
}

/** The shortest end of the disk's path that no other path of its machine has. */
export function shortNameOf({ server, name }: Disk, ofMachine: Disk[]): string {
  const others = ofMachine.map((disk) => `/${disk.server.name}`).filter((path) => path !== `/${server.name}`);
  const ends = server.name.split("/").map((_, index, parts) => parts.slice(index).join("/"));
  return ends.findLast((end) => end && !others.some((path) => path.endsWith(`/${end}`))) ?? name;
}
