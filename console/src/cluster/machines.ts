// SPDX-License-Identifier: Apache-2.0

import type { Machine as ClusterNode, Master, NodeStorageStatusDisk } from "../api/admin_types";
import { type Disk, splitAddress } from "./disks";
import type { Status } from "./status";

export interface Machine {
  key: string;
  name: string;
  host: string;
  zone: string;
  /** Set for a ballastd in a cluster. */
  node?: ClusterNode;
  disks: Disk[];
  /** Those given with `--metadata`. Empty while the machine does not respond. */
  metadataDirectories: NodeStorageStatusDisk[];
}

export const byName = new Intl.Collator("en", { numeric: true }).compare;

/** The servers of a node use its port and those after it, which tells apart several nodes on one host. */
export function nodeFinder(nodes: ClusterNode[]): (address: string) => ClusterNode | undefined {
  const nodesByHost = new Map<string, ClusterNode[]>();
  for (const node of [...nodes].sort((a, b) => byName(a.address, b.address))) {
    const { host } = splitAddress(node.address);
    nodesByHost.set(host, [...(nodesByHost.get(host) ?? []), node]);
  }
  return (address) => {
    const { host, port } = splitAddress(address);
    return nodesByHost.get(host)?.findLast((node) => splitAddress(node.address).port <= port);
  };
}

/** A data disk has no server id either while its chunk server is not running. */
function metadataDirectoriesOf(master: Master, disks: Disk[]): NodeStorageStatusDisk[] {
  return (master.status?.node_storage?.disks ?? [])
    .filter(({ server_id, path }) => !server_id && !disks.some((disk) => disk.server.name === path))
    .sort((a, b) => byName(a.path, b.path));
}

export function machinesOf(status: Status, disks: Disk[], nodes: ClusterNode[]): Machine[] {
  const nodeAt = nodeFinder(nodes);
  const machines = new Map<string, Machine>();
  for (const disk of [...disks].sort((a, b) => byName(a.name, b.name))) {
    const { zone, address } = disk.server;
    const { host } = splitAddress(address);
    const node = nodeAt(address);
    const key = node ? `node ${node.id}` : `${host} ${zone}`;
    const name = node?.name ?? host;
    const machine = machines.get(key) ?? { key, name, host, zone, node, disks: [], metadataDirectories: [] };
    machine.disks.push(disk);
    machines.set(key, machine);
  }
  for (const master of status.members) {
    const { host } = splitAddress(master.address);
    const node = nodeAt(master.address);
    const machine = [...machines.values()].find((one) => one.host === host && one.node === node);
    machine?.metadataDirectories.push(...metadataDirectoriesOf(master, machine.disks));
  }
  return [...machines.values()].sort((a, b) => byName(a.zone, b.zone) || byName(a.name, b.name));
}
