// SPDX-License-Identifier: Apache-2.0

import { formatBytes, formatCount, formatDuration } from "../ui";
import { type Disk, laterEta } from "./disks";
import { maintenanceOf, type Status } from "./status";

/** Something that the store is doing in the background. */
export interface Task {
  key: string;
  kind: "repair" | "drain" | "rebalance" | "conversion";
  title: string;
  reason: string;
  amount: string;
  /** Absent if the total is unknown. */
  progressPct?: number;
  timeLeft: string;
}

function sum<T>(items: T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}

function timeLeft(etasMs: number[]): string {
  const etaMs = etasMs.reduce(laterEta, 0);
  return etaMs < 0 ? "time left unknown" : `${formatDuration(Math.max(1, etaMs / 1000))} left`;
}

function repairTasks(status: Status, disks: Disk[]): Task[] {
  const repairs = maintenanceOf(status).flatMap((group) => group.repair ?? []);
  const chunks = sum(repairs, (repair) => repair.chunks_one_left + repair.chunks_two_left + repair.chunks_more_left);
  if (chunks === 0) return [];
  const failed = disks.filter((disk) => disk.condition === "failed");
  const cause = failed.length === 1 ? failed[0]?.name : formatCount(failed.length, "disk");
  const rate = sum(repairs, (repair) => repair.bytes_per_second);
  const blocked = repairs.flatMap((repair) => repair.blocked)[0];
  // After a disk's removal, stripes that are too wide are not repaired but converted, which rebuilds them.
  const converts =
    failed.length === 0 &&
    maintenanceOf(status).some(({ protection }) => protection?.converting && !protection.waiting_for);
  const waiting = blocked !== undefined && !converts && sum(repairs, (repair) => repair.copies_under_way) === 0;
  const why = failed.length > 0 ? `${cause} failed. ` : "";
  const left = `${formatBytes(sum(repairs, (repair) => repair.bytes_short))} to write`;
  return [
    {
      key: "repair",
      kind: "repair",
      title: waiting
        ? `Repair of ${formatCount(chunks, "chunk")} is blocked`
        : `Repairing ${formatCount(chunks, "chunk")}`,
      reason: why + (waiting ? `Waiting: ${blocked}` : "Missing copies and fragments are rebuilt from the others."),
      amount: waiting || rate === 0 ? left : `${left}, at ${formatBytes(rate)}/s`,
      timeLeft: waiting ? "waiting" : timeLeft(repairs.map((repair) => repair.eta_ms)),
    },
  ];
}

function drainTasks({ id, name, drain }: Disk): Task[] {
  if (!drain || drain.done) return [];
  return [
    {
      key: id,
      kind: "drain",
      title: `Draining ${name}`,
      reason: drain.blocked ? `Waiting: ${drain.blocked}` : "An operator asked for its data to move to other disks.",
      amount: `${formatBytes(drain.bytes_left)} to move`,
      progressPct: drain.progress_pct,
      timeLeft: drain.blocked ? "waiting" : timeLeft([drain.eta_ms]),
    },
  ];
}

function rebalanceTasks(status: Status): Task[] {
  const plans = maintenanceOf(status).flatMap(({ rebalance }) =>
    rebalance && rebalance.phase !== "PHASE_IDLE" ? [rebalance] : [],
  );
  if (plans.length === 0) return [];
  const planned = sum(plans, (plan) => plan.bytes_planned);
  const moved = sum(plans, (plan) => plan.bytes_moved);
  const spread = Math.round(Math.max(...plans.map((plan) => plan.spread_points)));
  return [
    {
      key: "rebalance",
      kind: "rebalance",
      title: "Rebalancing",
      reason: `The fullest and the emptiest disk were ${spread} percentage points apart. The least read data moves first.`,
      amount: planned > 0 ? `${formatBytes(moved)} of ${formatBytes(planned)} moved` : "Planning",
      progressPct: planned > 0 ? (100 * moved) / planned : undefined,
      timeLeft: timeLeft(plans.map((plan) => plan.eta_ms)),
    },
  ];
}

/** How the last rebalancing ended. */
export function rebalanceNote(status: Status): string | undefined {
  return maintenanceOf(status).find((group) => group.rebalance?.note)?.rebalance?.note;
}

function conversionTasks(status: Status): Task[] {
  const groups = maintenanceOf(status).flatMap((group) => group.protection ?? []);
  const left = sum(groups, (group) => (group.converting ? group.shards_left : 0));
  if (left === 0) return [];
  const total = sum(groups, (group) => group.shards_total);
  const waiting = groups.find((group) => group.waiting_for)?.waiting_for;
  return [
    {
      key: "conversion",
      kind: "conversion",
      title: "Converting stored data",
      reason: waiting ? `Waiting: ${waiting}` : "The protection setting or the number of disks changed.",
      // Not bytes_converted, which includes earlier conversions.
      amount: `${formatCount(total - left)} of ${formatCount(total, "shard")} converted`,
      progressPct: 100 - (100 * left) / total,
      timeLeft: `${formatCount(left, "shard")} left`,
    },
  ];
}

export function tasksOf(status: Status, disks: Disk[]): Task[] {
  return [
    ...repairTasks(status, disks),
    ...disks.flatMap(drainTasks),
    ...rebalanceTasks(status),
    ...conversionTasks(status),
  ];
}
