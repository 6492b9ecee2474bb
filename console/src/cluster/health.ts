// SPDX-License-Identifier: Apache-2.0

import { ApiError } from "../api";
import type { FindingSeverity } from "../api/admin_types";
import { groupsWithoutLeader, type Status } from "./status";

export interface Health {
  tone: "good" | "unknown" | "notice" | "warn" | "bad";
  label: string;
}

export const noResponse: Health = { tone: "bad", label: "No response" };

/** Whether a request failed because of the store or the network, rather than the caller's rights. */
export function isUnanswered(error: Error | null): boolean {
  return error !== null && !(error instanceof ApiError && error.status >= 400 && error.status < 500);
}

/** Follows the most severe finding, as the first word of `ballast status` does. */
export function healthOf(status: Status): Health {
  const { redundancy, findings } = status;
  const has = (wanted: FindingSeverity) => findings.some(({ severity }) => severity === wanted);
  if (groupsWithoutLeader(status).length > 0) return { tone: "bad", label: "Unavailable" };
  if (redundancy?.objects_unavailable) return { tone: "bad", label: "Data unavailable" };
  if (has("SEVERITY_CRITICAL")) return { tone: "bad", label: "Failing" };
  if (redundancy?.degraded || has("SEVERITY_DEGRADED")) return { tone: "warn", label: "Degraded" };
  if (!redundancy?.known || has("SEVERITY_UNKNOWN")) return { tone: "unknown", label: "Unknown" };
  if (has("SEVERITY_WARNING")) return { tone: "notice", label: "Needs attention" };
  return redundancy.disk_losses ? { tone: "good", label: "Healthy" } : { tone: "notice", label: "Not redundant" };
}

export function isImpaired({ tone }: Health): boolean {
  return tone === "warn" || tone === "bad";
}
