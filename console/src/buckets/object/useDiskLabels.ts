// SPDX-License-Identifier: Apache-2.0

import { useMemo } from "react";
import { disksOf } from "../../cluster/disks";
import { useStatus } from "../../cluster/queries";
import { directoryOf } from "../paths";

/** Short names by server id: with the machine if there are several, and without the directory that all share. */
export function useDiskLabels(): Map<string, string> {
  const status = useStatus().data;
  return useMemo(() => {
    const disks = status ? disksOf(status) : [];
    const directories = new Set(disks.map(({ server }) => directoryOf(server.name)));
    const [shared = ""] = directories.size === 1 ? directories : [];
    return new Map(disks.map(({ id, name }) => [id, name.replace(shared, "")]));
  }, [status]);
}
