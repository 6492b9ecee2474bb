// SPDX-License-Identifier: Apache-2.0

import { Button, Checkbox, NativeSelect, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { modals } from "@mantine/modals";
import { IconPlus } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { type ChangeEvent, useState } from "react";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { targetName } from "../../integrations/kinds";
import { useTargetArns } from "../../integrations/queries";
import { type EventRule, getEventRules, removeEventRules, replaceEventRule } from "../../s3/notifications";
import { confirm, ErrorAlert, Panel } from "../../ui";
import { BUCKETS, useChange } from "../queries";
import { RuleCard } from "./RuleCard";

const EVENTS: Record<string, string> = {
  "s3:ObjectCreated:*": "Created",
  "s3:ObjectRemoved:*": "Deleted",
  "s3:LifecycleExpiration:*": "Expired",
  "s3:ObjectAccessed:*": "Read",
};
const NEW_RULE: EventRule = { id: "", arn: "", events: ["s3:ObjectCreated:*"], prefix: "", suffix: "" };

export function EventRules({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  const rules = useQuery({ queryKey: [BUCKETS, bucket, "notification"], queryFn: () => getEventRules(bucket) });
  const remove = useChange((rule?: EventRule) => (rule ? replaceEventRule(bucket, rule) : removeEventRules(bucket)));
  // One rule cannot be removed while another names a target that no longer exists.
  const removeAll = async () => {
    const message = `Changes in ${bucket} are no longer reported.`;
    if (await confirm({ title: "Remove all event rules?", message, action: "Remove" })) remove.mutate(undefined);
  };
  const edit = (rule?: EventRule) =>
    modals.open({
      title: rule ? "Edit the event rule" : "Add an event rule",
      children: <EventRuleForm bucket={bucket} original={rule} />,
    });
  const card = (rule: EventRule, index: number) => (
    <RuleCard
      key={index}
      name={targetName(rule.arn)}
      filter={rule.prefix || rule.suffix ? `${rule.prefix}*${rule.suffix}` : "whole bucket"}
      effect={rule.events.map((event) => EVENTS[event] ?? event).join(", ")}
      onEdit={() => edit(rule)}
      onRemove={() => remove.mutate(rule)}
    />
  );
  const add = (
    <Button size="xs" variant="default" leftSection={<IconPlus size={14} />} onClick={() => edit()}>
      Add event rule
    </Button>
  );
  return (
    <Panel title="Events" aside={!read_only && rules.data && add}>
      <ErrorAlert error={remove.error} />
      {remove.isError && (
        <Button size="xs" variant="light" color="red" mb="sm" onClick={removeAll}>
          Remove all event rules
        </Button>
      )}
      <Loaded query={rules}>
        {(all) =>
          all.length > 0 ? (
            <Stack gap="xs">{all.map(card)}</Stack>
          ) : (
            <Text size="sm" c="dimmed">
              No event rules. A rule reports changes of objects to Kafka, AMQP or a webhook.
            </Text>
          )
        }
      </Loaded>
    </Panel>
  );
}

function EventRuleForm({ bucket, original }: { bucket: string; original?: EventRule }) {
  const [rule, setRule] = useState(original ?? NEW_RULE);
  const targets = useTargetArns();
  const text = (name: "arn" | "prefix" | "suffix") => ({
    value: rule[name],
    autoCapitalize: "none",
    onChange: (event: ChangeEvent<HTMLInputElement | HTMLSelectElement>) =>
      setRule({ ...rule, [name]: event.target.value }),
  });
  const save = useChange(async () => {
    if (rule.events.length === 0) throw new Error("Select at least one event.");
    await replaceEventRule(bucket, original, { ...rule, arn: rule.arn.trim() });
    modals.closeAll();
  });
  // Another client may have stored single events, or another form of the ARN.
  const events = new Set([...Object.keys(EVENTS), ...(original?.events ?? [])]);
  const arns = new Set([original?.arn ?? "", ...(targets.data ?? [])]);
  return (
    <Form onSubmit={save.mutate}>
      {targets.data || targets.isLoading ? (
        <NativeSelect
          label="Target"
          description={targets.data?.length === 0 && "The store has none. Add one on the page Integrations."}
          required
          data={[...arns].map((value) => ({ value, label: value ? targetName(value) : "Select a target" }))}
          {...text("arn")}
        />
      ) : (
        <TextInput
          label="Target"
          description="Its ARN, which an administrator finds on the page Integrations."
          placeholder="arn:minio:sqs::NAME:kafka"
          required
          {...text("arn")}
        />
      )}
      <Checkbox.Group
        label="When an object is"
        description="Events of changes are stored until they are delivered. A crash can lose those of reads."
        value={rule.events}
        onChange={(next) => setRule({ ...rule, events: next })}
      >
        <Stack gap="xs" mt="xs">
          {[...events].map((event) => (
            <Checkbox key={event} value={event} label={EVENTS[event] ?? event} />
          ))}
        </Stack>
      </Checkbox.Group>
      <SimpleGrid cols={2} spacing="xs">
        <TextInput label="Prefix" placeholder="Any" {...text("prefix")} />
        <TextInput label="Suffix" placeholder="Any" {...text("suffix")} />
      </SimpleGrid>
      <DialogButtons action="Save rule" mutation={save} />
    </Form>
  );
}
