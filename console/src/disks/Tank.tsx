// SPDX-License-Identifier: Apache-2.0

import "./disks.css";

import { IconArrowDown, IconArrowUp, IconX } from "@tabler/icons-react";
import { conditions, type Disk } from "../cluster/disks";
import type { Flow } from "./flows";

/** The picture of a disk in words, for tooltips and screen readers. */
export function describeDisk(disk: Disk, flow?: Flow): string {
  const usage = disk.condition === "failed" ? "" : `, ${Math.round(disk.usedPct)}% full`;
  const moving = flow ? `, ${flow.direction === "in" ? "receiving" : "giving up"} data (${flow.purpose})` : "";
  return `${disk.name}: ${conditions[disk.condition].label.toLowerCase()}${usage}${moving}`;
}

/** A disk as a container that is filled to its usage. Icons are left out unless it is `large`. */
export function Tank({ disk, flow, large }: { disk: Disk; flow?: Flow; large?: boolean }) {
  const Arrow = flow?.direction === "in" ? IconArrowDown : IconArrowUp;
  const failed = disk.condition === "failed";
  return (
    <span className="tank" data-condition={disk.condition} data-flow={flow?.direction}>
      {!failed && <span className="tank-fill" style={{ height: `${disk.usedPct}%` }} />}
      {!failed && disk.otherPct >= 1 && <span className="tank-other" style={{ height: `${disk.otherPct}%` }} />}
      {large && disk.plannedPct !== undefined && (
        <span className="tank-plan" style={{ bottom: `${disk.plannedPct}%` }} />
      )}
      {large && failed && <IconX className="tank-icon" />}
      {large && flow && !failed && <Arrow className="tank-icon" />}
    </span>
  );
}
