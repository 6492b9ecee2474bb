// SPDX-License-Identifier: Apache-2.0

import { Badge, ColorSwatch, Group, SimpleGrid, Stack, Text } from "@mantine/core";
import type { Master } from "../api/admin_types";
import { Pending } from "../cluster/Pending";
import { useStatus } from "../cluster/queries";
import { formatCount, PageHeader, Panel } from "../ui";
import { groupColor } from "./colors";
import { Members } from "./Members";
import { Migrations } from "./Migrations";
import { ShardMap } from "./ShardMap";

const noLeader = <Badge color="red">No leader</Badge>;

function GroupPanel({ id, colored, masters }: { id: number; colored: boolean; masters: Master[] }) {
  const leader = masters.find((master) => master.status?.is_leader)?.status;
  const { shard_count = 0, object_count = 0, chunk_count = 0 } = leader ?? {};
  const contents = [
    formatCount(shard_count, "shard"),
    formatCount(object_count, "object"),
    formatCount(chunk_count, "chunk"),
  ];
  const aside = (
    <Group gap="xs">
      {leader ? (
        <Text size="sm" c="dimmed">
          {contents.join(" · ")}
        </Text>
      ) : (
        noLeader
      )}
      {colored && <ColorSwatch size={14} radius="sm" withShadow={false} color={groupColor(id)} />}
    </Group>
  );
  return (
    <Panel title={`Group ${id}`} aside={aside}>
      <Members members={masters} />
    </Panel>
  );
}

export function GroupsPage() {
  const { data: status, error } = useStatus();
  const groups = [...new Set(status?.members.map((member) => member.group_id))];
  return (
    <>
      <PageHeader
        title="Metadata"
        description="The servers that keep the index of all objects. It is split into shards, and each shard belongs to one group of masters."
      />
      <Stack>
        <Pending status={status} error={error} />
        {status && (
          <SimpleGrid cols={{ base: 1, md: 2 }}>
            {groups.map((id) => (
              <GroupPanel
                key={id}
                id={id}
                colored={groups.length > 1}
                masters={status.members.filter((member) => member.group_id === id)}
              />
            ))}
            <Panel title="Shard controllers" aside={status.controller_error && noLeader}>
              <Members members={status.controllers} />
            </Panel>
          </SimpleGrid>
        )}
        {groups.length > 1 && <ShardMap />}
        <Migrations />
      </Stack>
    </>
  );
}
