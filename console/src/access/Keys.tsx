// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Badge, Button, Group, Table, Text } from "@mantine/core";
import { IconPencil, IconPlayerPause, IconPlayerPlay, IconPlus, IconTrash } from "@tabler/icons-react";
import { saveAdmin, useSees, useSession } from "../api";
import type { AccessKey } from "../api/admin_types";
import { ErrorAlert, formatTime, PageHeader, Panel } from "../ui";
import { openCreateKey } from "./CreateKey";
import { openEditKey } from "./EditKey";
import { Loaded } from "./forms/Loaded";
import { Paged } from "./forms/Paged";
import { keyText, labelOf, STORE_ACCOUNT, useAccessChange, useIsStore, useKeys, useUsers } from "./queries";
import { openDisableKey, openRemoveKey } from "./RevokeKey";

/** The page of a user who is no administrator. */
export function OwnKeysPage() {
  return (
    <>
      <PageHeader
        title="My keys"
        description="Give each application a key of its own. A key has at most your rights."
      />
      <Keys />
    </>
  );
}

export function Keys() {
  const { role, account, access_key: ownId, manages_keys } = useSession();
  const isStore = useIsStore();
  const keys = useKeys();
  const seesAll = useSees("ListKeys");
  const users = new Map(useUsers().data?.map((user) => [user.name, user]));
  const ownerOf = ({ user = "" }: AccessKey) => {
    const known = users.get(user);
    return known ? labelOf(known) : user || undefined;
  };
  const creates = role === "admin" || manages_keys === true;
  const enabling = useAccessChange((key: AccessKey) => saveAdmin("UpdateKey", key, { id: key.id, disabled: false }));
  const mayChange = ({ id, user }: AccessKey) =>
    role === "admin" ? isStore || user !== undefined : creates && user === account && id !== user;
  // A user's key cannot change itself, and no key could enable itself again.
  const isOffered = (action: string, { id }: AccessKey) =>
    id !== ownId || action === "Remove" || (action === "Edit" && role === "admin");

  const actions = (key: AccessKey) =>
    [
      { label: "Edit", Icon: IconPencil, color: "gray", run: openEditKey },
      key.disabled
        ? { label: "Enable", Icon: IconPlayerPlay, color: "gray", run: enabling.mutate }
        : { label: "Disable", Icon: IconPlayerPause, color: "gray", run: openDisableKey },
      { label: "Remove", Icon: IconTrash, color: "red", run: openRemoveKey },
    ]
      .filter(({ label }) => isOffered(label, key))
      .map(({ label, Icon, color, run }) => (
        <ActionIcon
          key={label}
          variant="subtle"
          color={color}
          title={label}
          disabled={enabling.isPending && enabling.variables.id === key.id}
          aria-label={`${label} ${key.id}`}
          onClick={() => run(key)}
        >
          <Icon size={16} />
        </ActionIcon>
      ));

  const row = (key: AccessKey) => (
    <Table.Tr key={key.id}>
      <Table.Td>
        <Group gap="2px 8px">
          <Text size="sm" ff="monospace" title={key.id}>
            {keyText(key.id)}
          </Text>
          {key.id === ownId && <Badge>This session</Badge>}
        </Group>
        <Text size="xs" c="dimmed">
          {[seesAll && (ownerOf(key) ?? `${STORE_ACCOUNT} (the store's own account)`), key.name, key.description]
            .filter(Boolean)
            .join(" · ")}
        </Text>
      </Table.Td>
      <Table.Td>
        {users.get(key.user ?? "")?.disabled ? <Badge color="red">User disabled</Badge> : <Limits accessKey={key} />}
      </Table.Td>
      <Table.Td c="dimmed" visibleFrom="sm">
        {formatTime(key.created_unix_ms)}
        {key.creators && <Text size="xs">with {keyText(key.creators.names.at(-1) ?? "")}</Text>}
      </Table.Td>
      <Table.Td c="dimmed" visibleFrom="sm">
        {key.expires_unix_ms ? formatTime(key.expires_unix_ms) : "Never"}
      </Table.Td>
      {creates && (
        <Table.Td w={104}>
          <Group gap={0} justify="flex-end" wrap="nowrap">
            {mayChange(key) && actions(key)}
          </Group>
        </Table.Td>
      )}
    </Table.Tr>
  );

  const create = (
    <Button size="xs" leftSection={<IconPlus size={14} />} onClick={() => openCreateKey(account)}>
      Create key
    </Button>
  );
  return (
    <Panel title="Access keys" aside={creates && create}>
      {seesAll && !isStore && (
        <Text size="sm" c="dimmed" mb="sm">
          Only the store's own account can see and change its own keys.
        </Text>
      )}
      <ErrorAlert error={enabling.error} />
      <Loaded query={keys}>
        {(all) => (
          <Paged
            items={all}
            plural="keys"
            textsOf={(key) => [key.id, ownerOf(key) ?? STORE_ACCOUNT, key.name, key.description]}
          >
            {(shown) => (
              <Table aria-label="Access keys" style={{ overflowWrap: "anywhere" }}>
                <Table.Thead>
                  <Table.Tr>
                    <Table.Th>{seesAll ? "Key and account" : "Key"}</Table.Th>
                    <Table.Th miw={104}>Limits</Table.Th>
                    <Table.Th visibleFrom="sm">Created</Table.Th>
                    <Table.Th visibleFrom="sm">Expires</Table.Th>
                    {creates && <Table.Th aria-label="Actions" />}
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

function Limits({
  accessKey: { user, read_only, buckets, expires_unix_ms, disabled, policy },
}: {
  accessKey: AccessKey;
}) {
  if (expires_unix_ms && expires_unix_ms <= Date.now()) return <Badge color="red">Expired</Badge>;
  if (disabled) return <Badge color="red">Disabled</Badge>;
  const unlimited = !read_only && !policy && buckets.length === 0;
  return (
    <Group gap="4px 8px">
      {read_only && <Badge color="blue">Read-only</Badge>}
      {policy && <Badge color="blue">Policy</Badge>}
      {buckets.length > 0 && `Only ${buckets.join(", ")}`}
      {unlimited && (user ? "The user's rights" : <Badge color="orange">Full access</Badge>)}
    </Group>
  );
}
