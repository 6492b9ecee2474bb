// SPDX-License-Identifier: Apache-2.0

import type { Disk } from "../cluster/disks";
import { type Machine, nodeOfMember } from "../cluster/machines";
import { groupsWithoutLeader, type Status } from "../cluster/status";
import type { Cluster } from "../cluster/useCluster";
import { formatCount } from "../ui";

export interface Warning {
  severe?: boolean;
  /** The problem and what to do. */
  text: string;
  /** The command that `text` leads up to. */
  command?: string;
  /** The page on which to act. */
  link?: { to: string; label: string };
}

const nearlyFullPct = 85;
const disksLink = { to: "/disks", label: "Show disks" };
const groupsLink = { to: "/groups", label: "Show groups" };

function linkToDisk(id: string) {
  return { to: `/disks/${encodeURIComponent(id)}`, label: "Show disk" };
}

/** The store's own warnings already say what to do, and many end with a command. */
function fromStore(line: string): Warning {
  const [, text = line, command] = line.match(/^(.*?:) (ballast .*)$/) ?? [];
  return { text, command };
}

function* availability(status: Status): Generator<Warning> {
  for (const group of groupsWithoutLeader(status)) {
    const text = `Group ${group} has no leader, so its objects cannot be read or written. Start a majority of its masters.`;
    yield { severe: true, text, link: groupsLink };
  }
  if (status.controller_error) {
    const text = "The shard controllers have no leader, so disks and settings cannot change. Start a majority of them.";
    yield { severe: true, text, link: groupsLink };
  }
  const { objects_unavailable: unavailable } = status.redundancy;
  if (unavailable > 0) {
    const text = `${formatCount(unavailable, "object")} cannot be read. Bring back the failed disks. To list the affected chunks:`;
    yield { severe: true, text, command: "ballast fsck" };
  }
  if (status.security.warning) yield { ...fromStore(status.security.warning), severe: true };
}

/** Names the machine instead of the process, if a ballastd runs it. */
function silentMember(line: string, machines: Machine[]): Warning | undefined {
  const [, address] = line.match(/^(?:master|shardctl) (\S+) does not respond/) ?? [];
  if (!address) return undefined;
  const node = nodeOfMember(address, machines);
  if (!node) return { ...fromStore(line), link: groupsLink };
  const text = `Machine ${node.name} (${node.address}) does not respond. Check the machine, and start its ballastd.`;
  return { severe: true, text, link: groupsLink };
}

function* redundancy({ redundancy }: Status, disks: Disk[], machines: Machine[]): Generator<Warning> {
  const troubled = disks.filter((disk) => disk.problem);
  for (const line of redundancy.warnings) {
    const disk = troubled.find(({ name }) => line.startsWith(`${name} `));
    // Removing a disk would give up the data that cannot be read.
    const advice =
      redundancy.objects_unavailable > 0 ? line.replace(/, or give it up: ballast .*$/, ". Do not remove it.") : line;
    yield silentMember(line, machines) ?? {
      ...fromStore(advice),
      severe: disk?.condition === "failed",
      link: disk ? linkToDisk(disk.id) : disksLink,
    };
  }
  if (redundancy.two_machines)
    yield { text: `${redundancy.two_machines}. Add a third machine to avoid this.`, link: disksLink };
  if (redundancy.disk_losses === 0 && !redundancy.degraded) {
    yield redundancy.directory_losses
      ? { text: "Copies share a device, so one disk failure can lose data. Put each directory on a disk of its own." }
      : {
          text: "One disk failure can lose data. Use at least two disks, and then run:",
          command: "ballast protection --survive 1",
        };
  }
}

function* maintenance(status: Status): Generator<Warning> {
  for (const { repair, rebalance } of status.maintenance) {
    if (repair?.only_last_copies) {
      const text =
        "Many disks stopped responding at once, so only last copies are repaired. If they will not return, run:";
      yield { text, command: "ballast repair all" };
    }
    for (const why of repair?.blocked ?? []) {
      yield { text: `Repair is waiting: ${why}. Bring back the failed disks, or add a disk.`, link: disksLink };
    }
    if (repair?.quarantined) yield { text: `${repair.quarantined}. To list these chunks:`, command: "ballast fsck" };
    for (const { server_id, name, why } of rebalance?.blocked ?? []) {
      const text = `Rebalancing cannot move enough data off ${name || server_id}: ${why}. Add a disk if it fills up.`;
      yield { text, link: linkToDisk(server_id) };
    }
  }
}

function* space(disks: Disk[]): Generator<Warning> {
  const full = disks.filter((disk) => disk.condition === "healthy" && disk.usedPct >= nearlyFullPct);
  if (full.length > 0) {
    const subject = full.length === 1 ? `${full[0]?.name} is` : `${formatCount(full.length)} disks are`;
    yield {
      text: `${subject} at least ${nearlyFullPct}% full. Add a disk, rebalance, or delete objects.`,
      link: disksLink,
    };
  }
  for (const { id, name, condition, drain } of disks) {
    if (condition === "drained") {
      yield { text: `${name} is drained. Remove it, or return it to service.`, link: linkToDisk(id) };
    } else if (drain?.blocked) {
      yield {
        text: `${name} cannot finish draining: ${drain.blocked}. Add a disk, or return it to service.`,
        link: linkToDisk(id),
      };
    }
  }
}

/** The most severe first, and each once although several groups may report it. */
export function warningsOf({ status, disks, machines }: Cluster): Warning[] {
  const all = [
    ...availability(status),
    ...redundancy(status, disks, machines),
    ...maintenance(status),
    ...space(disks),
  ];
  all.sort((a, b) => Number(b.severe ?? false) - Number(a.severe ?? false));
  return [...new Map(all.map((warning) => [warning.text, warning])).values()];
}
