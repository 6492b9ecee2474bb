// SPDX-License-Identifier: Apache-2.0

import type { MasterGroups, MasterGroupsGroup } from "../api/admin_types";
import { formatCount } from "../ui/format";

const states: Record<string, { label: string; color: string }> = {
  forming: { label: "Forming", color: "indigo" },
  joining: { label: "Joining", color: "indigo" },
  active: { label: "Active", color: "sea" },
  merging: { label: "Merging", color: "orange" },
};

/** A small cluster has one group for good, which needs no explanation. */
export function isWorthShowing({ groups, steps, wanted, limit }: MasterGroups): boolean {
  return groups.length > 1 || wanted > 1 || steps.length > 0 || limit !== "";
}

export function describeCount({ groups, wanted, fixed }: MasterGroups): string {
  const change = wanted === groups.length ? "" : `, ${wanted > groups.length ? "growing" : "shrinking"} to ${wanted}`;
  return `${formatCount(groups.length, "group")}${change} · ${fixed ? `fixed at ${fixed}` : "automatic"}`;
}

/** A forming group holds no shards yet, so it is no fault that it has no leader. */
export function stateOfGroup({ state, leader }: MasterGroupsGroup): { label: string; color: string } {
  if (!leader && state !== "forming") return { label: "No leader", color: "red" };
  return states[state] ?? { label: state, color: "gray" };
}

export function describeShards({ shards, shards_coming, shards_going }: MasterGroupsGroup): string {
  return [
    formatCount(shards, "shard"),
    shards_coming > 0 && `${formatCount(shards_coming)} still to arrive`,
    shards_going > 0 && `${formatCount(shards_going)} to hand over`,
  ]
    .filter(Boolean)
    .join(", ");
}

/** How far a step is, where the group's figures tell. */
export function progressPct(kind: string, group?: MasterGroupsGroup): number | undefined {
  if (kind !== "split" || !group?.shards) return undefined;
  return 100 - (100 * group.shards_coming) / group.shards;
}
