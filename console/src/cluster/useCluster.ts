// SPDX-License-Identifier: Apache-2.0

import { useMemo } from "react";
import type { CopyInfo } from "../api/admin_types";
import { type Disk, disksOf } from "./disks";
import { type Machine, machinesOf } from "./machines";
import { useCopies, useNodes, useStatus } from "./queries";
import type { Status } from "./status";
import { type Task, tasksOf } from "./work";

export interface Cluster {
  status: Status;
  disks: Disk[];
  machines: Machine[];
  tasks: Task[];
  copies: CopyInfo[];
}

/** The live state of the store. After a failed refresh, `cluster` is the last known state. */
export function useCluster(): { cluster?: Cluster; error: Error | null } {
  const { data: status, error } = useStatus();
  const nodes = useNodes();
  const state = useMemo(() => {
    if (!status) return undefined;
    const disks = disksOf(status);
    return { status, disks, machines: machinesOf(status, disks, nodes), tasks: tasksOf(status, disks) };
  }, [status, nodes]);
  const copies = useCopies(Boolean(state?.tasks.length));
  return { cluster: state && { ...state, copies }, error };
}
