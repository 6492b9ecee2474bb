// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Badge, Button, Group, Table, Text } from "@mantine/core";
import { IconPlus, IconTrash } from "@tabler/icons-react";
import { callAdmin, useSession } from "../api";
import type { AccessKey } from "../api/admin_types";
import { confirm, ErrorAlert, formatTime, Panel } from "../ui";
import { openCreateKey } from "./CreateKey";
import { Loaded } from "./forms/Loaded";
import { STORE_ACCOUNT, useAccessChange, useKeys } from "./queries";

export function Keys() {
  const { role, access_key: ownId } = useSession();
  const admin = role === "admin";
  const keys = useKeys();
  const remove = useAccessChange((id: string) => callAdmin("RemoveKey", { id }));
  const askToRemove = async (id: string) => {
    const own = id === ownId ? " You are logged in with this key, and will be logged out." : "";
    const message = `Clients and shared links that use ${id} stop working.${own}`;
    if (await confirm({ title: "Remove this key?", message, action: "Remove" })) remove.mutate(id);
  };

  const row = (key: AccessKey) => (
    <Table.Tr key={key.id}>
      <Table.Td>
        <Group gap="2px 8px">
          <Text size="sm" ff="monospace">
            {key.id}
          </Text>
          {key.id === ownId && <Badge>This session</Badge>}
        </Group>
        <Text size="xs" c="dimmed">
          {key.user ?? `${STORE_ACCOUNT} (the store's own account)`}
        </Text>
      </Table.Td>
      <Table.Td>
        <Limits accessKey={key} />
      </Table.Td>
      <Table.Td c="dimmed" visibleFrom="sm">
        {formatTime(key.created_unix_ms)}
      </Table.Td>
      <Table.Td c="dimmed" visibleFrom="sm">
        {key.expires_unix_ms ? formatTime(key.expires_unix_ms) : "Never"}
      </Table.Td>
      {admin && (
        <Table.Td w={48}>
          <ActionIcon variant="subtle" color="red" aria-label={`Remove ${key.id}`} onClick={() => askToRemove(key.id)}>
            <IconTrash size={16} />
          </ActionIcon>
        </Table.Td>
      )}
    </Table.Tr>
  );

  const create = (
    <Button size="xs" leftSection={<IconPlus size={14} />} onClick={() => openCreateKey(STORE_ACCOUNT)}>
      Create key
    </Button>
  );
  return (
    <Panel title="Access keys" aside={admin && create}>
      <ErrorAlert error={remove.error} />
      <Loaded query={keys}>
        {(all) => (
          <Table aria-label="Access keys" style={{ overflowWrap: "anywhere" }}>
            <Table.Thead>
              <Table.Tr>
                <Table.Th>Key and account</Table.Th>
                <Table.Th miw={104}>Limits</Table.Th>
                <Table.Th visibleFrom="sm">Created</Table.Th>
                <Table.Th visibleFrom="sm">Expires</Table.Th>
                {admin && <Table.Th aria-label="Actions" />}
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>{all.map(row)}</Table.Tbody>
          </Table>
        )}
      </Loaded>
    </Panel>
  );
}

function Limits({ accessKey: { user, read_only, buckets, expires_unix_ms } }: { accessKey: AccessKey }) {
  if (expires_unix_ms && expires_unix_ms <= Date.now()) return <Badge color="red">Expired</Badge>;
  return (
    <Group gap="4px 8px">
      {read_only && <Badge color="blue">Read-only</Badge>}
      {buckets.length > 0 && `Only ${buckets.join(", ")}`}
      {!read_only && buckets.length === 0 && (user ? "The user's rights" : <Badge color="orange">Full access</Badge>)}
    </Group>
  );
}
