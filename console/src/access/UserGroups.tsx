// SPDX-License-Identifier: Apache-2.0

import { Anchor, Badge, Button, Group, Menu, Table, Text } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { callAdmin, saveAdmin, useSession } from "../api";
import type { UserGroup } from "../api/admin_types";
import { confirm, ErrorAlert, formatCount, Panel } from "../ui";
import { Loaded } from "./forms/Loaded";
import { Paged } from "./forms/Paged";
import { RowMenu } from "./forms/RowMenu";
import { openCreateGroup, openGroupMembers, openGroupPolicies } from "./GroupDialogs";
import { PolicyLinks } from "./PolicyLinks";
import { useAccessChange, useGroups } from "./queries";

export function UserGroups() {
  const admin = useSession().role === "admin";
  const groups = useGroups();
  const change = useAccessChange((call: () => Promise<unknown>) => call());
  const remove = async ({ name }: UserGroup) => {
    const message = `${name} must have no members. Its policies are not removed.`;
    if (await confirm({ title: "Remove this group?", message, action: "Remove" }))
      change.mutate(() => callAdmin("RemoveUserGroup", { name }));
  };
  const toggle = async (group: UserGroup) => {
    const { name, disabled } = group;
    const message = `The policies of ${name} then neither allow nor deny anything to its members.`;
    if (disabled || (await confirm({ title: "Disable this group?", message, action: "Disable" })))
      change.mutate(() => saveAdmin("PutUserGroup", group, { name, disabled: !disabled }));
  };

  const row = (group: UserGroup) => (
    <Table.Tr key={group.name}>
      <Table.Td>
        <Group gap="2px 8px">
          <Text size="sm" fw={600}>
            {group.name}
          </Text>
          {group.disabled && <Badge color="red">Disabled</Badge>}
        </Group>
      </Table.Td>
      <Table.Td>
        <Anchor component="button" size="sm" onClick={() => openGroupMembers(group)}>
          {formatCount(group.members.length, "member")}
        </Anchor>
      </Table.Td>
      <Table.Td>
        <Group gap="4px 8px" c="dimmed">
          {group.policies.length > 0 ? <PolicyLinks names={group.policies} /> : "No policy"}
        </Group>
      </Table.Td>
      {admin && (
        <RowMenu name={group.name}>
          <Menu.Item onClick={() => openGroupMembers(group)}>Members</Menu.Item>
          <Menu.Item onClick={() => openGroupPolicies(group)}>Policies</Menu.Item>
          <Menu.Item onClick={() => toggle(group)}>{group.disabled ? "Enable" : "Disable"}</Menu.Item>
          <Menu.Item color="red" onClick={() => remove(group)}>
            Remove
          </Menu.Item>
        </RowMenu>
      )}
    </Table.Tr>
  );

  const create = (
    <Button size="xs" leftSection={<IconPlus size={14} />} onClick={openCreateGroup}>
      Create group
    </Button>
  );
  return (
    <Panel title="Groups of users" aside={admin && create}>
      <ErrorAlert error={change.error} />
      <Loaded query={groups}>
        {(all) => (
          <Paged items={all} plural="groups" textsOf={(group) => [group.name, ...group.policies]}>
            {(shown) => (
              <Table aria-label="Groups of users" style={{ overflowWrap: "anywhere" }}>
                <Table.Thead>
                  <Table.Tr>
                    <Table.Th>Name</Table.Th>
                    <Table.Th>Members</Table.Th>
                    <Table.Th>Policies</Table.Th>
                    {admin && <Table.Th aria-label="Actions" />}
                  </Table.Tr>
                </Table.Thead>
                <Table.Tbody>{shown.map(row)}</Table.Tbody>
              </Table>
            )}
          </Paged>
        )}
      </Loaded>
    </Panel>
  );
}
