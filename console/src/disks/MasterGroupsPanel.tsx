// SPDX-License-Identifier: Apache-2.0

import { Badge, ColorSwatch, Group, Loader, Progress, SimpleGrid, Stack, Text } from "@mantine/core";
import type { MasterGroups, MasterGroupsGroup, MasterGroupsStep } from "../api/admin_types";
import { describeCount, describeShards, progressPct, stateOfGroup } from "../cluster/masterGroups";
import { groupColor } from "../groups/colors";
import { Panel } from "../ui";

function StepRow({ step, group }: { step: MasterGroupsStep; group?: MasterGroupsGroup }) {
  const progress = progressPct(step.kind, group);
  return (
    <Stack component="li" gap={3}>
      <Group gap="xs" wrap="nowrap">
        <Loader size={14} color="indigo" />
        <Text size="sm" fw={600} className="wrap">
          {step.text}
        </Text>
      </Group>
      {progress !== undefined && <Progress value={progress} color="indigo" size="sm" aria-label={step.text} />}
    </Stack>
  );
}

function GroupSummary({ group }: { group: MasterGroupsGroup }) {
  const { label, color } = stateOfGroup(group);
  const machines = group.machines.map((name) => (name === group.leader ? `${name} (leader)` : name));
  return (
    <Stack component="li" gap={3} className="wrap">
      <Group gap="xs">
        <ColorSwatch size={14} radius="sm" withShadow={false} color={groupColor(group.id)} />
        <Text size="sm" fw={600}>
          Group {group.id}
        </Text>
        <Badge color={color}>{label}</Badge>
      </Group>
      <Text size="sm">{describeShards(group)}</Text>
      <Text size="xs" c="dimmed">
        {machines.join(", ")}
      </Text>
      {group.leader && group.voters < machines.length && (
        <Text size="xs" c="dimmed">
          {group.voters} of {machines.length} vote
        </Text>
      )}
    </Stack>
  );
}

/** Which machines hold the metadata, and the steps by which their groups follow the size of the cluster. */
export function MasterGroupsPanel({ view }: { view: MasterGroups }) {
  const count = (
    <Text size="sm" c="dimmed">
      {describeCount(view)}
    </Text>
  );
  return (
    <Panel title="Master groups" aside={count}>
      <Stack>
        {view.limit && <Text size="sm">{view.limit}</Text>}
        {view.steps.length > 0 && (
          <Stack component="ul" aria-label="Steps in progress" gap="sm" m={0} p={0}>
            {view.steps.map((step) => (
              <StepRow key={step.text} step={step} group={view.groups.find((group) => group.id === step.group)} />
            ))}
          </Stack>
        )}
        <SimpleGrid component="ul" aria-label="Groups" cols={{ base: 1, sm: 2, lg: 4 }} m={0} p={0}>
          {view.groups.map((group) => (
            <GroupSummary key={group.id} group={group} />
          ))}
        </SimpleGrid>
      </Stack>
    </Panel>
  );
}
