// SPDX-License-Identifier: Apache-2.0

import type { GetMaintenanceResponse, GetStatusResponse } from "../api/admin_types";

export interface Status extends GetStatusResponse {
  /** Set by the console if `servers` is from an earlier status. */
  serversOutdated?: boolean;
}

export function groupsWithoutLeader({ members }: Status): number[] {
  const led = new Set(members.filter((member) => member.status?.is_leader).map((member) => member.group_id));
  return [...new Set(members.map((member) => member.group_id))].filter((group) => !led.has(group));
}

/** The background work of each group that has reported. */
export function maintenanceOf({ maintenance }: Status): GetMaintenanceResponse[] {
  return maintenance.flatMap((group) => group.state ?? []);
}
