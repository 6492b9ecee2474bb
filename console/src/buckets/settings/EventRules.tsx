// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Checkbox, NativeSelect, SimpleGrid, Stack, TextInput } from "@mantine/core";
import { type ChangeEvent, useState } from "react";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { useSession } from "../../api";
import { targetName } from "../../integrations/kinds";
import { useTargetArns } from "../../integrations/queries";
import { type EventRule, eventRuleElement, eventRuleIn, targetOfArn } from "../../s3/notifications";
import { editSetting, type StoredSetting } from "../../s3/settings";
import { children } from "../../s3/xml";
import { confirm, notifyError } from "../../ui";
import { useChange } from "../queries";
import { type RuleFormProps, RulePanel } from "./RulePanel";
import { useSetting } from "./useSetting";

const EVENTS: Record<string, string> = {
  "s3:ObjectCreated:*": "Created",
  "s3:ObjectRemoved:*": "Deleted",
  "s3:LifecycleExpiration:*": "Expired",
  "s3:ObjectAccessed:*": "Read",
};
const NEW_RULE: EventRule = { arn: "", events: ["s3:ObjectCreated:*"], prefix: "", suffix: "" };

function describe(stored: Element) {
  const { arn, prefix, suffix, events } = eventRuleIn(stored);
  return {
    name: targetName(arn),
    filter: prefix || suffix ? `${prefix}*${suffix}` : "whole bucket",
    effect: events.map((event) => EVENTS[event] ?? event).join(", "),
  };
}

export function EventRules({ bucket }: { bucket: string }) {
  const stored = useSetting(bucket, "notification").data;
  const change = useChange((edited: StoredSetting) => editSetting(edited, (root) => root.replaceChildren()));
  // One rule cannot be removed while another names a target that no longer exists.
  const removeAll = async () => {
    const message = `Changes in ${bucket} are no longer reported.`;
    if (stored && (await confirm({ title: "Remove all event rules?", message, action: "Remove" })))
      await change.mutateAsync(stored).catch(notifyError);
  };
  const { read_only } = useSession();
  const targets = useTargetArns().data?.map(targetOfArn);
  const isOrphan = (rule: Element) => targets?.includes(targetOfArn(eventRuleIn(rule).arn)) === false;
  const orphansIn = (root?: Element) => children(root, "QueueConfiguration").filter(isOrphan);
  const removeOrphans = useChange((edited: StoredSetting) =>
    editSetting(edited, (root) => {
      for (const rule of orphansIn(root)) rule.remove();
    }).catch(notifyError),
  );
  return (
    <RulePanel
      bucket={bucket}
      title="Events"
      setting="notification"
      element="QueueConfiguration"
      noun="event rule"
      empty="No event rules. A rule reports changes of objects to Kafka, AMQP or a webhook."
      describe={(rule) => ({ ...describe(rule), fault: isOrphan(rule) ? "Target removed" : undefined })}
      Form={EventRuleForm}
      remedy={
        <Button size="xs" variant="outline" color="red" mb="sm" onClick={removeAll}>
          Remove all event rules
        </Button>
      }
    >
      {stored && orphansIn(stored.root).length > 0 && (
        <Alert color="orange" mb="sm">
          A rule whose target was removed reports nothing, and no other rule can be saved beside it.
          {!read_only && (
            <Button
              size="xs"
              variant="default"
              mt="xs"
              display="block"
              loading={removeOrphans.isPending}
              onClick={() => removeOrphans.mutate(stored)}
            >
              Remove the rules without a target
            </Button>
          )}
        </Alert>
      )}
    </RulePanel>
  );
}

function EventRuleForm({ original: stored, store }: RuleFormProps) {
  const original = stored && eventRuleIn(stored);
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
    await store(eventRuleElement({ ...rule, arn: rule.arn.trim() }, stored));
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
