// SPDX-License-Identifier: Apache-2.0

import { Badge, Group, Menu, Table, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useQuery } from "@tanstack/react-query";
import { Loaded } from "../access/forms/Loaded";
import { RowMenu } from "../access/forms/RowMenu";
import { callAdmin, useSession } from "../api";
import type { Integration, IntegrationKind, Webhook } from "../api/admin_types";
import { formatCount, formatTime, notifyWarnings } from "../ui";
import { openIntegration } from "./IntegrationForm";
import { asSentence, entryName, inFormWords, LDAP, targetName, VAULT } from "./kinds";
import { openRemove } from "./RemoveDialog";
import { TestResult } from "./TestResult";

const HEALTH: Record<string, { color?: string; children: string }> = {
  HEALTH_OK: { children: "No errors" },
  HEALTH_FAILING: { color: "red", children: "Failing" },
  HEALTH_INVALID: { color: "red", children: "Invalid" },
  HEALTH_DISABLED: { color: "gray", children: "Disabled" },
};
const TARGET_REMOVAL = { effect: "It gets no more events.", loss: "Discard its undelivered events" };
const REMOVALS: Record<string, typeof TARGET_REMOVAL> = {
  [VAULT]: {
    effect: "The store forgets its login. The keys stay in the key service.",
    loss: "Make its objects unreadable until it is added again",
  },
  [LDAP]: {
    effect: "Its users cannot log in, and their sessions and access keys stop working.",
    loss: "Lock its users out",
  },
};

type Shown = Pick<Integration, "address" | "arn" | "health" | "problem" | "backlog_events" | "buckets">;

function Cells({ name, note, shown, queue }: { name: string; note?: string; shown: Shown; queue?: Webhook }) {
  const { address, arn, health, problem, backlog_events, buckets } = shown;
  return (
    <>
      <Table.Td pl={0}>
        <Group gap="2px 8px">
          <Text size="sm" fw={600}>
            {name}
          </Text>
          {HEALTH[health] && <Badge {...HEALTH[health]} />}
          {note && <Badge color="gray">{note}</Badge>}
        </Group>
        <Text size="xs" c="dimmed">
          {[address, arn].filter(Boolean).join(" · ")}
        </Text>
        <Text size="xs" c="var(--bad)">
          {problem}
        </Text>
        {queue && queue.dropped_events > 0 && (
          <Text size="xs" c="var(--bad)">
            {formatCount(queue.dropped_events, "event")} dropped, last on {formatTime(queue.last_dropped_unix_ms)}
          </Text>
        )}
      </Table.Td>
      {arn && (
        <Table.Td className="fit-cell" ta="right">
          {formatCount(backlog_events)} waiting
          <Text size="xs" c="dimmed" title={buckets.join(", ")}>
            {formatCount(buckets.length, "bucket")}
          </Text>
        </Table.Td>
      )}
    </>
  );
}

function TestDialog({ kind, entry }: { kind: IntegrationKind; entry: string }) {
  const test = useQuery({
    queryKey: ["integration test", entry],
    queryFn: () => callAdmin("TestIntegration", { entry }),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  return <Loaded query={test}>{(result) => <TestResult kind={kind} result={result} />}</Loaded>;
}

export function IntegrationRow({
  kind,
  stored,
  queue,
}: {
  kind: IntegrationKind;
  stored: Integration;
  queue?: Webhook;
}) {
  const admin = useSession().role === "admin";
  const { entry } = stored;
  const name = entryName(entry, kind);
  const reword = (message: string) => inFormWords(message, kind);
  const test = () => modals.open({ title: `Test of ${name}`, children: <TestDialog kind={kind} entry={entry} /> });
  const remove = async (force: boolean) =>
    notifyWarnings((await callAdmin("RemoveIntegration", { entry, force })).warnings.map(reword));
  const note = stored.from_variables.length > 0 ? "From variables" : undefined;
  return (
    <Table.Tr>
      <Cells name={name} note={note} shown={{ ...stored, problem: reword(stored.problem) }} queue={queue} />
      {admin && (
        <RowMenu name={name}>
          <Menu.Item onClick={() => openIntegration(kind, stored)}>Edit</Menu.Item>
          <Menu.Item onClick={test}>Test</Menu.Item>
          <Menu.Item
            color="red"
            onClick={() => openRemove({ name, remove, reword, ...(REMOVALS[kind.kind] ?? TARGET_REMOVAL) })}
          >
            Remove
          </Menu.Item>
        </RowMenu>
      )}
    </Table.Tr>
  );
}

/** An event target that has no settings here, such as one of `ballast webhook add`. */
export function QueueRow({ queue }: { queue: Webhook }) {
  const admin = useSession().role === "admin";
  const name = targetName(queue.arn);
  const health = queue.error ? "HEALTH_FAILING" : "HEALTH_OK";
  const remove = (force: boolean) => callAdmin("RemoveWebhook", { name: queue.name, force });
  return (
    <Table.Tr>
      <Cells name={name} shown={{ ...queue, address: queue.origin, health, problem: queue.error }} queue={queue} />
      {admin && (
        <RowMenu name={name}>
          <Menu.Item color="red" onClick={() => openRemove({ name, remove, reword: asSentence, ...TARGET_REMOVAL })}>
            Remove
          </Menu.Item>
        </RowMenu>
      )}
    </Table.Tr>
  );
}
