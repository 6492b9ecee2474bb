// SPDX-License-Identifier: Apache-2.0

import { Badge, Button, Group, Menu, Table, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { IconPlus } from "@tabler/icons-react";
import { Loaded } from "../access/forms/Loaded";
import { Paged } from "../access/forms/Paged";
import { RowMenu } from "../access/forms/RowMenu";
import { callAdmin, NOTHING_EDITED, saveAdmin, useSession } from "../api";
import type { Destination } from "../api/admin_types";
import {
  confirm,
  ErrorAlert,
  formatBytes,
  formatCount,
  notifyError,
  notifyWarnings,
  Panel,
  WarningAlerts,
} from "../ui";
import { openDestination } from "./DestinationForm";
import { Limitations } from "./Limitations";
import { stateOf } from "./progress";
import { useDestinations, useProgress, useReplicationChange } from "./queries";

export function Destinations() {
  const admin = useSession().role === "admin";
  const destinations = useDestinations();
  const removal = useReplicationChange((name: string) => callAdmin("RemoveDestination", { name }));
  const probe = useReplicationChange(async (name: string) => {
    try {
      notifyWarnings((await saveAdmin("SetDestination", NOTHING_EDITED, { name, probe: true })).warnings);
      notifications.show({ message: `${name} responds, and accepts the access key` });
    } catch (error) {
      notifyError(error, `The probe of ${name} failed`);
    }
  });
  const progress = useProgress();
  // Only a rule sends requests, so without one nothing is known of the address and the secret.
  const stateOfDestination = ({ name, buckets, all_buckets }: Destination) => {
    if (buckets.length === 0 && !all_buckets) return { label: "Not tested by any rule", color: "gray" };
    const { targets = [], settings = [] } = (!progress.error && progress.data) || {};
    return stateOf([...targets, ...settings].filter(({ destination }) => destination === name));
  };
  const remove = async ({ name }: Destination) => {
    const message = `No rule may use ${name}. Its access key is forgotten here, and its objects stay there.`;
    if (await confirm({ title: "Remove this destination?", message, action: "Remove" })) removal.mutate(name);
  };

  const row = (destination: Destination) => {
    const { name, url, access_key_id, bandwidth_bytes_per_second: bandwidth } = destination;
    const state = stateOfDestination(destination);
    return (
      <Table.Tr key={name}>
        <Table.Td>
          <Group gap="2px 8px">
            <Text size="sm" fw={600}>
              {name}
            </Text>
            <Badge color={state.color}>{state.label}</Badge>
            {destination.allow_plaintext && <Badge color="orange">Plain text allowed</Badge>}
          </Group>
          <Text size="xs" c="dimmed">
            {url}
            {destination.proxy && ` through ${destination.proxy}`}
          </Text>
          <Limitations label="Lacks" limitations={destination.limitations} />
        </Table.Td>
        <Table.Td visibleFrom="sm">{access_key_id}</Table.Td>
        <Table.Td visibleFrom="xs">{bandwidth > 0 ? `${formatBytes(bandwidth)}/s` : "Unlimited"}</Table.Td>
        <Table.Td className="fit-cell" ta="right">
          {destination.all_buckets ? "All" : formatCount(destination.buckets.length)}
        </Table.Td>
        {admin && (
          <RowMenu name={name}>
            <Menu.Item onClick={() => openDestination(destination)}>Edit</Menu.Item>
            <Menu.Item onClick={() => probe.mutate(name)}>Probe again</Menu.Item>
            <Menu.Item color="red" onClick={() => remove(destination)}>
              Remove
            </Menu.Item>
          </RowMenu>
        )}
      </Table.Tr>
    );
  };

  const add = (
    <Button size="xs" leftSection={<IconPlus size={14} />} onClick={() => openDestination()}>
      Add destination
    </Button>
  );
  return (
    <Panel title="Destinations" aside={admin && add}>
      <ErrorAlert error={removal.error} />
      <WarningAlerts warnings={destinations.data?.warnings} />
      <Loaded query={destinations}>
        {(all) => (
          <Paged items={all.destinations} plural="destinations" textsOf={({ name, url }) => [name, url]}>
            {(shown) => (
              <Table aria-label="Destinations" className="wrap">
                <Table.Thead>
                  <Table.Tr>
                    <Table.Th>Name</Table.Th>
                    <Table.Th visibleFrom="sm">Access key</Table.Th>
                    <Table.Th visibleFrom="xs">Bandwidth</Table.Th>
                    <Table.Th className="fit-cell">Buckets</Table.Th>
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
