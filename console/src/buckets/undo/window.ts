// SPDX-License-Identifier: Apache-2.0

import { useSession } from "../../api";
import { formatCount } from "../../ui";
import { useUsage } from "../queries";

const UNITS = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
] as const;

/** Exactly, such as "3 days" or "90 minutes". */
export function windowText(ms: number): string {
  const [noun, size] = UNITS.find(([, size]) => ms % size === 0) ?? ["second", 1000];
  return formatCount(ms / size, noun);
}

/** A sentence on whether, and for how long, what is now removed from `bucket` can be restored. */
export function useUndoNotice(bucket: string, where = "under “Deleted data”"): string {
  const { role } = useSession();
  const { data, isLoading } = useUsage(bucket);
  if (isLoading) return "";
  if (!data) return "This may be final: only an administrator can undo it, and only if the bucket has an undo window.";
  const windowMs = data[0]?.undo?.window_ms;
  if (!windowMs) return "This cannot be undone.";
  const who = role === "admin" ? "You" : "An administrator";
  const early = data[0]?.undo?.is_default ? ", or less if the store needs the space" : "";
  return `${who} can undo this ${where} for up to ${windowText(windowMs)}${early}.`;
}
