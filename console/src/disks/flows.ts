// SPDX-License-Identifier: Apache-2.0

import type { CopyInfo } from "../api/admin_types";

/** Whether a disk is gaining or losing chunks now, and why. */
export interface Flow {
  direction: "in" | "out";
  purpose: string;
}

export function flowsByDisk(copies: CopyInfo[]): Map<string, Flow> {
  const flows = new Map<string, Flow>();
  for (const { trimmed, purpose } of copies) {
    if (trimmed) flows.set(trimmed.server_id, { direction: "out", purpose });
  }
  for (const { target, purpose } of copies) {
    if (target) flows.set(target.server_id, { direction: "in", purpose });
  }
  return flows;
}
