// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Anchor, Avatar, Badge, Button, Group, Menu, Table, Text } from "@mantine/core";
import { IconDots, IconPlus } from "@tabler/icons-react";
import { Link } from "react-router-dom";
import { callAdmin, useSession } from "../api";
import type { User } from "../api/admin_types";
import { confirm, ErrorAlert, formatCount, Panel } from "../ui";
import { openAssignBucket } from "./AssignBucket";
import { openCreateKey } from "./CreateKey";
import { openCreateUser } from "./CreateUser";
import { Loaded } from "./forms/Loaded";
import { STORE_ACCOUNT, useAccessChange, useKeys, useUsers } from "./queries";

export function Users() {
  const admin = useSession().role === "admin";
  const users = useUsers();
  const keys = useKeys().data;
  const remove = useAccessChange((name: string) => callAdmin("RemoveUser", { name }));
  const askToRemove = async (name: string) => {
    const message = `All keys and sessions of ${name} stop working. Policies and grants that name this user will apply to a later user of the same name.`;
    if (await confirm({ title: "Remove this user?", message, action: "Remove" })) remove.mutate(name);
  };

  const row = (user: User) => (
    <Table.Tr key={user.name}>
      <Table.Td>
        <Group gap="sm" wrap="nowrap">
          <Avatar name={user.display_name} color="initials" size={32} visibleFrom="xs" aria-hidden />
          <div>
            <Text size="sm" fw={600}>
              {user.name}
            </Text>
            <Text size="xs" c="dimmed">
              {[user.display_name !== user.name && user.display_name, user.email].filter(Boolean).join(" · ")}
            </Text>
          </div>
        </Group>
      </Table.Td>
      <Table.Td>
        <Group gap="4px 8px">
          {user.buckets.map((bucket) => (
            <Anchor key={bucket} component={Link} to={`/buckets/${bucket}`} size="sm">
              {bucket}
            </Anchor>
          ))}
          {user.creates_buckets && (
            <Badge color="gray" miw="max-content">
              May create
            </Badge>
          )}
        </Group>
      </Table.Td>
      <Table.Td miw={64}>
        <Anchor
          component={Link}
          to={`/access/policies?${new URLSearchParams({ user: user.name })}`}
          size="sm"
          c={user.has_policy ? undefined : "dimmed"}
        >
          {user.has_policy ? "Policy" : "No policy"}
        </Anchor>
      </Table.Td>
      <Table.Td visibleFrom="sm">{keys && formatCount(keys.filter((key) => key.user === user.name).length)}</Table.Td>
      {admin && (
        <Table.Td w={48}>
          <Menu position="bottom-end">
            <Menu.Target>
              <ActionIcon variant="subtle" color="gray" aria-label={`Actions for ${user.name}`}>
                <IconDots size={16} />
              </ActionIcon>
            </Menu.Target>
            <Menu.Dropdown>
              <Menu.Item onClick={() => openCreateKey(user.name)}>Create key</Menu.Item>
              <Menu.Item onClick={() => openAssignBucket(user.name)}>Assign a bucket</Menu.Item>
              {user.buckets.length > 0 && (
                <Menu.Item onClick={() => openAssignBucket(STORE_ACCOUNT, user.buckets[0])}>
                  Reassign a bucket
                </Menu.Item>
              )}
              <Menu.Item color="red" onClick={() => askToRemove(user.name)}>
                Remove
              </Menu.Item>
            </Menu.Dropdown>
          </Menu>
        </Table.Td>
      )}
    </Table.Tr>
  );

  const create = (
    <Button size="xs" leftSection={<IconPlus size={14} />} onClick={openCreateUser}>
      Create user
    </Button>
  );
  return (
    <Panel title="Users" aside={admin && create}>
      <ErrorAlert error={remove.error} />
      <Loaded query={users}>
        {(all) =>
          all.length === 0 ? (
            <Text size="sm" c="dimmed">
              No users. A user starts without rights, and gets them through policies or by owning buckets.
            </Text>
          ) : (
            <Table aria-label="Users" style={{ overflowWrap: "anywhere" }}>
              <Table.Thead>
                <Table.Tr>
                  <Table.Th>Name</Table.Th>
                  <Table.Th>Own buckets</Table.Th>
                  <Table.Th>Policy</Table.Th>
                  <Table.Th visibleFrom="sm">Keys</Table.Th>
                  {admin && <Table.Th aria-label="Actions" />}
                </Table.Tr>
              </Table.Thead>
              <Table.Tbody>{all.map(row)}</Table.Tbody>
            </Table>
          )
        }
      </Loaded>
    </Panel>
  );
}
