// SPDX-License-Identifier: Apache-2.0

import { Anchor, Avatar, Badge, Button, Group, Menu, Table, Text } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { Link } from "react-router";
import { callAdmin, saveAdmin, useSession } from "../api";
import type { User } from "../api/admin_types";
import { confirm, ErrorAlert, formatCount, Panel } from "../ui";
import { openAssignBucket } from "./AssignBucket";
import { openCreateKey } from "./CreateKey";
import { openCreateUser } from "./CreateUser";
import { openEditUser } from "./EditUser";
import { Loaded } from "./forms/Loaded";
import { Paged } from "./forms/Paged";
import { RowMenu } from "./forms/RowMenu";
import { PolicyLinks, policyPath } from "./PolicyLinks";
import { isDirectoryUser, labelOf, STORE_ACCOUNT, useAccessChange, useKeys, useUsers } from "./queries";

export function Users() {
  const { role, account } = useSession();
  const admin = role === "admin";
  const users = useUsers();
  const keys = useKeys().data;
  const keyCounts = new Map<string | undefined, number>();
  for (const { user } of keys ?? []) keyCounts.set(user, (keyCounts.get(user) ?? 0) + 1);
  const change = useAccessChange((call: () => Promise<unknown>) => call());
  const ask = (name: string, action: string, more: string) => {
    const own = name === account ? " You are logged in as this user, and will be logged out." : "";
    const message = `All keys and sessions of ${name} stop working. ${more}${own}`;
    return confirm({ title: `${action} this user?`, message, action });
  };
  const remove = async ({ name }: User) => {
    if (await ask(name, "Remove", "A later user of the same name does not get this user's policies and grants."))
      change.mutate(() => callAdmin("RemoveUser", { name }));
  };
  const toggle = async (user: User) => {
    const { name, disabled } = user;
    if (disabled || (await ask(name, "Disable", "The keys work again when the user is enabled.")))
      change.mutate(() => saveAdmin("UpdateUser", user, { name, disabled: !disabled }));
  };

  const row = (user: User) => (
    <Table.Tr key={user.name}>
      <Table.Td>
        <Group gap="sm" wrap="nowrap">
          <Avatar name={user.display_name} color="initials" size={32} visibleFrom="xs" aria-hidden />
          <div>
            <Group gap="2px 8px">
              <Text size="sm" fw={600}>
                {labelOf(user)}
              </Text>
              {user.disabled && <Badge color="red">Disabled</Badge>}
              {user.provider && !isDirectoryUser(user) && (
                <Badge color="gray" miw={0} title={`Subject: ${user.subject}`}>
                  OpenID: {user.provider}
                </Badge>
              )}
            </Group>
            <Text size="xs" c="dimmed">
              {[
                isDirectoryUser(user) ? user.subject : user.display_name !== user.name && user.display_name,
                user.email,
                user.limits && "Rate limited",
              ]
                .filter(Boolean)
                .join(" · ")}
            </Text>
          </div>
        </Group>
      </Table.Td>
      <Table.Td visibleFrom="xs">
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
        <Group gap="4px 8px">
          <PolicyLinks names={user.policies} />
          {isDirectoryUser(user) && (
            <Anchor component={Link} to="/integrations" size="sm">
              Directory policies
            </Anchor>
          )}
          {(user.has_policy || (user.policies.length === 0 && !isDirectoryUser(user))) && (
            <Anchor
              component={Link}
              to={policyPath("user", user.name)}
              size="sm"
              c={user.has_policy ? undefined : "dimmed"}
            >
              {user.has_policy ? "Own policy" : user.groups.length > 0 ? "Inherited from groups" : "No policy"}
            </Anchor>
          )}
        </Group>
      </Table.Td>
      <Table.Td visibleFrom="sm">{user.groups.join(", ")}</Table.Td>
      <Table.Td visibleFrom="sm">{keys && formatCount(keyCounts.get(user.name) ?? 0)}</Table.Td>
      {admin && (
        <RowMenu name={user.name}>
          <Menu.Item onClick={() => openEditUser(user)}>Edit</Menu.Item>
          <Menu.Item onClick={() => openCreateKey(user.name)}>Create key</Menu.Item>
          <Menu.Item onClick={() => openAssignBucket(user.name)}>Assign a bucket</Menu.Item>
          {user.buckets.length > 0 && (
            <Menu.Item onClick={() => openAssignBucket(STORE_ACCOUNT, user.buckets[0])}>Reassign a bucket</Menu.Item>
          )}
          <Menu.Item onClick={() => toggle(user)}>{user.disabled ? "Enable" : "Disable"}</Menu.Item>
          <Menu.Item color="red" onClick={() => remove(user)}>
            Remove
          </Menu.Item>
        </RowMenu>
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
      <ErrorAlert error={change.error} />
      <Loaded query={users}>
        {(all) =>
          all.length === 0 ? (
            <Text size="sm" c="dimmed">
              No users. A user starts without rights, and gets them through policies or by owning buckets.
            </Text>
          ) : (
            <Paged
              items={all}
              plural="users"
              textsOf={(user) => [
                user.name,
                user.display_name,
                user.email,
                user.provider,
                ...user.policies,
                ...user.groups,
              ]}
            >
              {(shown) => (
                <Table aria-label="Users" style={{ overflowWrap: "anywhere" }}>
                  <Table.Thead>
                    <Table.Tr>
                      <Table.Th w="40%">Name</Table.Th>
                      <Table.Th visibleFrom="xs">Own buckets</Table.Th>
                      <Table.Th>Policies</Table.Th>
                      <Table.Th visibleFrom="sm">Groups</Table.Th>
                      <Table.Th visibleFrom="sm">Keys</Table.Th>
                      {admin && <Table.Th aria-label="Actions" />}
                    </Table.Tr>
                  </Table.Thead>
                  <Table.Tbody>{shown.map(row)}</Table.Tbody>
                </Table>
              )}
            </Paged>
          )
        }
      </Loaded>
    </Panel>
  );
}
