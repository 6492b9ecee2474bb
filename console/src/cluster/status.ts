// SPDX-License-Identifier: Apache-2.0

// The parts of `ballast status --json` that the console shows. protos/maintenance.proto documents most fields.

export interface Server {
  server_id: string;
  address: string;
  zone: string;
  name: string;
  state: "active" | "draining" | "removed";
  no_placement: boolean;
  liveness: "alive" | "suspect" | "dead" | "unknown";
  // The rest is absent if no master has listed the server.
  capacity_bytes?: number;
  used_bytes?: number;
  chunk_count?: number;
  last_heartbeat_ms_ago?: number;
  health?: string;
  loading?: boolean;
}

/** A directory of a ballastd. */
export interface NodeDisk {
  path: string;
  server_id: string;
  device_id: number;
  metadata: "METADATA_NONE" | "METADATA_SYNCING" | "METADATA_CURRENT";
  problem: string;
}

export interface Failure {
  text: string;
}

/** A shard controller or a master. One that does not respond has only `address`, `role` and `error`. */
export interface Member {
  address: string;
  role: string;
  error?: Failure;
  is_leader?: boolean;
  term?: number;
  entries_behind?: number;
  catching_up?: boolean;
  trouble?: string;
}

export interface Master extends Member {
  group_id: number;
  shard_count?: number;
  object_count?: number;
  chunk_count?: number;
  node_storage?: { disks: NodeDisk[] };
}

export interface Repair {
  chunks_lost: number;
  chunks_one_left: number;
  chunks_two_left: number;
  chunks_more_left: number;
  bytes_short: number;
  copies_under_way: number;
  bytes_per_second: number;
  eta_ms: number;
  shards_unsettled: number;
  only_last_copies: boolean;
  blocked: string[];
  quarantined: string;
}

export interface Rebalance {
  phase: "PHASE_IDLE" | "PHASE_PLANNING" | "PHASE_MOVING";
  spread_points: number;
  planned_spread_points: number;
  bytes_planned: number;
  bytes_moved: number;
  eta_ms: number;
  servers: { server_id: string; planned_pct: number }[];
  blocked: { server_id: string; name: string; why: string }[];
  note: string;
}

export interface Drain {
  server_id: string;
  bytes_left: number;
  progress_pct: number;
  eta_ms: number;
  done: boolean;
  blocked: string;
}

export interface Layout {
  data_fragments: number;
  parity_fragments: number;
}

export interface Protection {
  profiles: (Layout & { bucket: string })[];
  converting: boolean;
  shards_left: number;
  shards_total: number;
  bytes_converted: number;
  waiting_for: string;
}

/** The background work of one group. */
export interface Maintenance {
  group: number;
  repair?: Repair;
  rebalance?: Rebalance;
  drains: Drain[];
  doomed_bytes: number;
  protection?: Protection;
}

export interface Redundancy {
  headline: string;
  details: string[];
  failure_domain: "machine" | "zone";
  known: boolean;
  degraded: boolean;
  disk_losses: number | null;
  directory_losses: number | null;
  machine_losses: number | null;
  objects_unavailable: number;
}

/** See protos/findings.proto. */
export interface Finding {
  code: string;
  severity: "SEVERITY_NOTICE" | "SEVERITY_WARNING" | "SEVERITY_UNKNOWN" | "SEVERITY_DEGRADED" | "SEVERITY_CRITICAL";
  subject: { kind: "KIND_STORE" | "KIND_MACHINE" | "KIND_DISK" | "KIND_GROUP" | "KIND_MEMBER"; server_id: string };
  remedy?: { text: string; command: string };
  text: string;
}

export interface Status {
  cluster_id: string;
  shard_count: number;
  config_version: number;
  controllers: Member[];
  members: Master[];
  servers: Server[];
  maintenance: Maintenance[];
  settings?: { default_replicas: number };
  controller_error?: Failure;
  servers_error?: Failure;
  redundancy: Redundancy;
  findings: Finding[];
  capacity: { usable_bytes?: number };
  /** Set by the console if `servers` is from an earlier status. */
  serversOutdated?: boolean;
}

export function groupsWithoutLeader({ members }: Status): number[] {
  const led = new Set(members.filter((member) => member.is_leader).map((member) => member.group_id));
  return [...new Set(members.map((member) => member.group_id))].filter((group) => !led.has(group));
}

/** From `ballast node list`. */
export interface ClusterNode {
  id: number;
  name: string;
  address: string;
  state: "active" | "leaving" | "removed";
  alive: boolean;
}

/** From `ballast copies`. */
export interface Copy {
  handle: string;
  state: string;
  purpose: string;
  source?: { server_id: string };
  target?: { server_id: string };
  trimmed?: { server_id: string };
}
