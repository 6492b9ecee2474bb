// SPDX-License-Identifier: Apache-2.0

import { Badge, Table, Text } from "@mantine/core";
import type { Controller, Master } from "../api/admin_types";
import { nodeFinder } from "../cluster/machines";
import { useNodes } from "../cluster/queries";
import { formatCount } from "../ui";

type Member = Controller | Master;

// Fewer entries than this are in flight in any busy group.
const entriesBehindMax = 1000;

function troubleOf(member: Member): string {
  if (member.error) return "Does not respond";
  if (member.status?.trouble) return member.status.trouble;
  if (member.role === "spare") return "";
  if (member.status?.catching_up) return "Catching up";
  const behind = member.entries_behind ?? 0;
  return behind > entriesBehindMax ? `${formatCount(behind)} entries behind` : "";
}

/** The masters of a group, or the shard controllers. */
export function Members({ members }: { members: Member[] }) {
  const nodeAt = nodeFinder(useNodes());
  return (
    <Table layout="fixed" horizontalSpacing={0} className="wrap">
      <Table.Thead>
        <Table.Tr>
          <Table.Th w="45%">Member</Table.Th>
          <Table.Th w="23%">Role</Table.Th>
          <Table.Th>State</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {members.map((member) => (
          <Table.Tr key={member.address}>
            <Table.Td>
              <Text size="sm" fw={600}>
                {nodeAt(member.address)?.name}
              </Text>
              {member.address}
            </Table.Td>
            <Table.Td>
              <Badge color={member.status?.is_leader ? "sea" : "gray"}>
                {member.status?.is_leader ? "leader" : member.role}
              </Badge>
            </Table.Td>
            <Table.Td c={troubleOf(member) ? "red" : "dimmed"}>{troubleOf(member) || "Up"}</Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}
