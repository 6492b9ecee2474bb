// SPDX-License-Identifier: Apache-2.0

import { Badge, Button, Group, Menu, Table, Text } from "@mantine/core";
import { IconArrowRight, IconPlus } from "@tabler/icons-react";
import { Loaded } from "../access/forms/Loaded";
import { Paged } from "../access/forms/Paged";
import { RowMenu } from "../access/forms/RowMenu";
import { callAdmin, useSession } from "../api";
import type { RemoveReplicationRequest, ReplicationTarget, StoreReplicationRule } from "../api/admin_types";
import { Name, visibleName } from "../buckets/Name";
import { confirm, ErrorAlert, notifyWarnings, Panel, WarningAlerts } from "../ui";
import { openAddRule } from "./AddRule";
import { idOf } from "./progress";
import { useProgress, useReplicationChange, useRules } from "./queries";
import { SettingsState, TargetProgress } from "./TargetProgress";
import { openVerify } from "./Verify";

function scopeOf({ rules, all }: ReplicationTarget): string {
  if (rules.length === 0) return all ? "Excluded from the rule for all buckets" : "Bound, but without a rule";
  const filters = rules.map(({ prefix, tags, enabled }) => {
    const keys = prefix ? `keys that start with ${visibleName(prefix)}` : "all keys";
    return keys + (tags.length > 0 ? ` tagged ${tags.join(" and ")}` : "") + (enabled ? "" : " (disabled)");
  });
  const onlyNew = rules.every((rule) => !rule.existing_objects);
  return `Copies ${filters.join(", ")}${onlyNew ? "; only new objects" : ""}`;
}

function Route({ from, to, deletes }: { from: string; to: string; deletes: boolean }) {
  return (
    <Group gap="2px 6px" fw={600}>
      <Name>{from}</Name>
      <IconArrowRight size={14} role="img" aria-label="to" />
      <Name>{to}</Name>
      {deletes && <Badge color="orange">Permanent deletes</Badge>}
    </Group>
  );
}

/** The rules of one bucket or of the store, with their progress. */
export function Rules({ title, bucket }: { title: string; bucket?: string }) {
  const admin = useSession().role === "admin";
  const rules = useRules(bucket);
  const status = useProgress(bucket);
  // Figures that could not be refreshed would still claim that a copy is up to date.
  const current = status.error ? undefined : status.data;
  const progress = new Map(current?.targets.map((target) => [idOf(target), target]));
  const removal = useReplicationChange(async (request: RemoveReplicationRequest) => {
    notifyWarnings((await callAdmin("RemoveReplication", request)).warnings);
  });
  const menu = (name: string, request: RemoveReplicationRequest) => {
    const { bucket: source, destination = "" } = request;
    const message = `This stops copying ${name}. Pending changes are not sent. The destination keeps its objects.`;
    const remove = async () => {
      if (await confirm({ title: "Remove this rule?", message, action: "Remove" })) removal.mutate(request);
    };
    return (
      admin && (
        <RowMenu name={name}>
          {source && <Menu.Item onClick={() => openVerify(source, destination)}>Verify the copy…</Menu.Item>}
          <Menu.Item color="red" onClick={remove}>
            Remove
          </Menu.Item>
        </RowMenu>
      )
    );
  };

  const storeRow = ({ destination, permanent_deletes, only_new }: StoreReplicationRule) => (
    <Table.Tr key={destination} style={{ verticalAlign: "top" }}>
      <Table.Td>
        <Route from="All buckets" to={destination} deletes={permanent_deletes} />
        <Text size="xs" c="dimmed">
          Also those that are created later{only_new && "; only new objects"}
        </Text>
        <SettingsState progress={current?.settings.find((one) => one.destination === destination)} />
      </Table.Td>
      {menu(`all buckets to ${destination}`, { all: true, destination })}
    </Table.Tr>
  );
  const row = (target: ReplicationTarget) => {
    const { bucket, destination, remote_bucket } = target;
    const own = progress.get(idOf(target));
    const excluded = target.all && target.rules.length === 0;
    return (
      <Table.Tr key={idOf(target)} style={{ verticalAlign: "top" }}>
        <Table.Td>
          <Route from={bucket} to={`${destination}/${remote_bucket}`} deletes={target.permanent_deletes} />
          <Text size="xs" c="dimmed" className="wrap">
            {scopeOf(target)}
          </Text>
          {own && <TargetProgress progress={own} />}
        </Table.Td>
        {excluded ? <Table.Td /> : menu(idOf(target), { bucket, destination, remote_bucket })}
      </Table.Tr>
    );
  };

  const add = (
    <Button
      size="xs"
      variant={bucket ? "default" : "filled"}
      leftSection={<IconPlus size={14} />}
      onClick={() => openAddRule(bucket)}
    >
      Add {bucket && "replication "}rule
    </Button>
  );
  return (
    <Panel title={title} aside={admin && add}>
      <ErrorAlert error={removal.error} />
      <ErrorAlert error={!rules.error && status.error} title="The progress is not available" />
      <WarningAlerts warnings={[...(rules.data?.warnings ?? []), ...(status.data?.warnings ?? [])]} />
      <Loaded query={rules}>
        {({ targets, store_rules }) => (
          <>
            {!bucket && store_rules.length > 0 && (
              <Table aria-label="Rules for all buckets" horizontalSpacing={0} mb="sm">
                <Table.Tbody>{store_rules.map(storeRow)}</Table.Tbody>
              </Table>
            )}
            <Paged items={targets} plural="replicated buckets" textsOf={(target) => [idOf(target)]}>
              {(shown) => (
                <Table aria-label="Replicated buckets" horizontalSpacing={0} verticalSpacing="sm">
                  <Table.Tbody>{shown.map(row)}</Table.Tbody>
                </Table>
              )}
            </Paged>
          </>
        )}
      </Loaded>
    </Panel>
  );
}
