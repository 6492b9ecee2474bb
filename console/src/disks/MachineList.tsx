// SPDX-License-Identifier: Apache-2.0

import { Group, Pagination, Text, TextInput } from "@mantine/core";
import {
  IconArrowDown,
  IconArrowUp,
  IconDatabase,
  IconLineDashed,
  IconSearch,
  IconSquareFilled,
} from "@tabler/icons-react";
import { useState } from "react";
import { conditions } from "../cluster/disks";
import type { Machine } from "../cluster/machines";
import type { Cluster } from "../cluster/useCluster";
import { Panel } from "../ui";
import { DiskMap } from "./DiskMap";
import { flowsByDisk } from "./flows";
import { MachineCard } from "./MachineCard";
import { stateOf } from "./MetadataDirectories";

const machinesPerPage = 12;
const disksWithoutMapMax = 48;
const tallTanksMax = 24;

const legend = [
  { Icon: IconArrowDown, text: "receiving data" },
  { Icon: IconArrowUp, text: "giving up data" },
  { Icon: IconLineDashed, text: "usage after rebalancing" },
  { Icon: IconDatabase, text: "holds metadata" },
  { Icon: IconSquareFilled, text: "other files" },
];

function matching(machines: Machine[], search: string): Machine[] {
  const wanted = search.trim().toLowerCase();
  const has = (...texts: string[]) => texts.some((text) => text.toLowerCase().includes(wanted));
  return machines
    .map((machine) => ({
      ...machine,
      disks: machine.disks.filter((disk) =>
        has(machine.name, machine.zone, disk.name, disk.server.address, conditions[disk.condition].label),
      ),
      metadataDirectories: machine.metadataDirectories.filter((directory) =>
        has(machine.name, machine.zone, machine.host, directory.path, stateOf(directory).label),
      ),
    }))
    .filter((machine) => machine.disks.length + machine.metadataDirectories.length > 0);
}

/** A card for each machine. A large cluster also gets a map of all disks, a search and pages. */
export function MachineList({ cluster, onRemove }: { cluster: Cluster; onRemove?: (machine: Machine) => void }) {
  const [search, setSearch] = useState("");
  const [wantedPage, setPage] = useState(1);
  const many = cluster.machines.length > machinesPerPage || cluster.disks.length > disksWithoutMapMax;
  const machines = many ? matching(cluster.machines, search) : cluster.machines;
  const pages = Math.ceil(machines.length / machinesPerPage);
  const page = Math.min(wantedPage, pages);
  const flows = flowsByDisk(cluster.copies);
  const searchField = (
    <TextInput
      aria-label="Find disks"
      placeholder="Name, zone or state"
      leftSection={<IconSearch size={16} />}
      value={search}
      onChange={(event) => setSearch(event.currentTarget.value)}
    />
  );
  return (
    <>
      {many && (
        <Panel title="All disks" aside={searchField}>
          <DiskMap machines={machines} copies={cluster.copies} />
          {machines.length === 0 && <Text size="sm">No disk matches.</Text>}
        </Panel>
      )}
      <div className="machines" data-dense={cluster.disks.length > tallTanksMax || undefined}>
        {machines.slice((page - 1) * machinesPerPage, page * machinesPerPage).map((machine) => (
          <MachineCard
            key={machine.key}
            machine={machine}
            flows={flows}
            onRemove={machine.node && onRemove && (() => onRemove(machine))}
          />
        ))}
      </div>
      <Group justify="space-between">
        <Group gap="4px 16px" c="dimmed" fz="xs">
          {legend.map(({ Icon, text }) => (
            <Group key={text} gap={4}>
              <Icon size={14} /> {text}
            </Group>
          ))}
        </Group>
        <Pagination total={pages} value={page} onChange={setPage} size="sm" withControls={false} hideWithOnePage />
      </Group>
    </>
  );
}
