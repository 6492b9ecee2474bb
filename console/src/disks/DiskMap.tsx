// SPDX-License-Identifier: Apache-2.0

import { useNavigate } from "react-router";
import type { CopyInfo } from "../api/admin_types";
import type { Disk } from "../cluster/disks";
import type { Machine } from "../cluster/machines";
import { moveFocusInGrid } from "../ui/arrowKeys";
import { flowsByDisk } from "./flows";
import { describeDisk, Tank } from "./Tank";

const sectionsMax = 24;
const largeDisksMax = 32;

/** By machine, or by zone if there are too many machines, or in one section if there are also too many zones. */
function sectionsOf(machines: Machine[]): { key: string; name: string; disks: Disk[] }[] {
  if (machines.length <= sectionsMax) {
    return machines.map(({ key, name, zone, node, disks }) => ({
      key,
      name: node || !zone ? name : `${name} · ${zone}`,
      disks,
    }));
  }
  const zones = [...new Set(machines.map((machine) => machine.zone))];
  const disks = machines.flatMap((machine) => machine.disks);
  if (zones.length > sectionsMax) return [{ key: "", name: "All zones", disks }];
  return zones.map((zone) => ({
    key: zone,
    name: zone || "No zone",
    disks: disks.filter((disk) => disk.server.zone === zone),
  }));
}

/** Every disk in little space. It uses plain elements, because there can be thousands. */
export function DiskMap({ machines, copies }: { machines: Machine[]; copies: CopyInfo[] }) {
  const navigate = useNavigate();
  const flows = flowsByDisk(copies);
  const large = machines.flatMap((machine) => machine.disks).length <= largeDisksMax;
  return (
    <div className="disk-map" data-large={large || undefined}>
      {sectionsOf(machines).map(({ key, name, disks }) => (
        <div key={key}>
          <div className="disk-map-cells" role="toolbar" aria-label={name} onKeyDown={moveFocusInGrid}>
            {disks.map((disk, index) => (
              <button
                type="button"
                key={disk.id}
                className="plain"
                tabIndex={index === 0 ? 0 : -1}
                title={describeDisk(disk, flows.get(disk.id))}
                onClick={() => navigate(`/disks/${encodeURIComponent(disk.id)}`)}
              >
                <Tank disk={disk} flow={flows.get(disk.id)} large={large} />
              </button>
            ))}
          </div>
          <div className="disk-map-name wrap">{name}</div>
        </div>
      ))}
    </div>
  );
}
