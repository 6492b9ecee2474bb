// SPDX-License-Identifier: Apache-2.0

import type { ReplicationProgress } from "../api/admin_types";
import { formatExactTime } from "../ui";

const UNKNOWN = { state: "", label: "Unknown", color: "gray", tone: "unknown" };
// The worst first.
const STATES = [
  { state: "unreachable", label: "Unreachable", color: "red", tone: "bad" },
  { state: "failing", label: "Failing", color: "red", tone: "bad" },
  { state: "differs", label: "Copy differs", color: "red", tone: "bad" },
  { state: "paused", label: "Paused", color: "orange", tone: "warn" },
  { state: "first_copy", label: "First copy", color: "blue", tone: "unknown" },
  { state: "pending", label: "Copying", color: "blue", tone: "good" },
  { state: "complete", label: "Up to date", color: undefined, tone: "good" },
];

/** The worst of these states. */
export function stateOf(parts: { state: string; destination_error?: string }[]) {
  const present = new Set(parts.map((part) => (part.destination_error ? "unreachable" : part.state)));
  return STATES.find(({ state }) => present.has(state)) ?? UNKNOWN;
}

export function completeText(unixMs?: number): string {
  return unixMs === undefined ? "Not complete yet" : `Complete up to ${formatExactTime(unixMs)}`;
}

/** Identifies a binding in the lists of rules and of progress. */
export function idOf(target: Pick<ReplicationProgress, "bucket" | "destination" | "remote_bucket">): string {
  return `${target.bucket} to ${target.destination}/${target.remote_bucket}`;
}
