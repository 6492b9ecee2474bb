// SPDX-License-Identifier: Apache-2.0

import { formatCount } from "../../ui";
import { useRights, useUsage } from "../queries";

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
  const rights = useRights(bucket);
  const usage = useUsage(bucket);
  if (rights.isLoading || usage.isLoading) return "";
  const undo = rights.undo ?? usage.data?.[0]?.undo;
  if (!undo)
    return "This may be final: only the bucket's owner or an administrator can undo it, within its undo window.";
  if (!undo.window_ms) return "This cannot be undone.";
  const who = rights.undo ? "You" : "The bucket's owner or an administrator";
  const early = undo.is_default ? ", or less if the store needs the space" : "";
  return `${who} can undo this ${where} for up to ${windowText(undo.window_ms)}${early}.`;
}
