// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Stack, Table, Text } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Loaded } from "../access/forms/Loaded";
import { useSession } from "../api";
import type { ListIntegrationsResponse, Webhook } from "../api/admin_types";
import { PageHeader, Panel, WarningAlerts } from "../ui";
import { DirectoryPolicies } from "./DirectoryPolicies";
import { openIntegration } from "./IntegrationForm";
import { IntegrationRow, QueueRow } from "./IntegrationRow";
import { LDAP, targetName, VAULT } from "./kinds";
import { NamedKeys } from "./NamedKeys";
import { useIntegrations, useQueues } from "./queries";

interface SectionProps {
  title: string;
  /** How the names of its kinds begin. */
  prefix: string;
  purpose: string;
  all: ListIntegrationsResponse;
  queues?: Webhook[];
  children?: ReactNode;
}

function Section({ title, prefix, purpose, all, queues = [], children }: SectionProps) {
  const admin = useSession().role === "admin";
  const kinds = all.kinds.filter(({ kind }) => kind.startsWith(prefix));
  if (kinds.length === 0) return null;
  const storedOf = (kind: string) => all.integrations.filter((stored) => stored.kind === kind);
  const sameTarget = (a: { arn: string }) => (b: { arn: string }) => targetName(a.arn) === targetName(b.arn);
  const rows = [
    ...kinds.flatMap((kind) =>
      storedOf(kind.kind).map((stored) => (
        <IntegrationRow key={stored.entry} kind={kind} stored={stored} queue={queues.find(sameTarget(stored))} />
      )),
    ),
    ...queues
      .filter((queue) => !all.integrations.some(sameTarget(queue)))
      .map((queue) => <QueueRow key={queue.arn} queue={queue} />),
  ];
  const buttons = kinds
    .filter(({ kind, has_names }) => has_names || storedOf(kind).length === 0)
    .map((kind) => (
      <Button key={kind.kind} size="xs" leftSection={<IconPlus size={14} />} onClick={() => openIntegration(kind)}>
        Add {kind.label}
      </Button>
    ));
  return (
    <Panel title={title} aside={admin && <Group gap="xs">{buttons}</Group>}>
      <Text size="sm" c="dimmed">
        {purpose}
      </Text>
      {rows.length > 0 && (
        <Table aria-label={title} className="wrap" mt="xs">
          <Table.Tbody>{rows}</Table.Tbody>
        </Table>
      )}
      {children}
    </Panel>
  );
}

export function IntegrationsPage() {
  const integrations = useIntegrations();
  const queues = useQueues().data?.webhooks;
  return (
    <>
      <PageHeader title="Integrations" description="Outside services. An outage affects only what needs the service." />
      <WarningAlerts warnings={integrations.data?.warnings} />
      <Loaded query={integrations}>
        {(all) => (
          <Stack>
            <Section
              title="Key service"
              prefix={VAULT}
              purpose="Protects the keys of encrypted objects. Turn on encryption in a bucket's settings."
              all={all}
            >
              <NamedKeys />
            </Section>
            <Section
              title="Directory"
              prefix={LDAP}
              purpose="Lets people log in with their own name and password, if they or one of their groups have a policy."
              all={all}
            >
              {all.integrations.some(({ kind }) => kind === LDAP) && <DirectoryPolicies />}
            </Section>
            <Section
              title="Event targets"
              prefix="notify_"
              purpose="Receive an event for each change of an object. Add event rules in a bucket's settings."
              all={all}
              queues={queues}
            />
          </Stack>
        )}
      </Loaded>
    </>
  );
}
