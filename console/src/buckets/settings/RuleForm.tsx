// SPDX-License-Identifier: Apache-2.0

import { Alert, Checkbox, Fieldset, SimpleGrid, Stack, Switch, Text, TextInput } from "@mantine/core";
import { type ChangeEvent, useState } from "react";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { fieldsOf, type RuleFields, ruleOf, unknownElements } from "../../s3/lifecycle";
import { useChange } from "../queries";
import { TagFields } from "../TagFields";
import type { RuleFormProps } from "./RulePanel";
import { actionsText, expiresWholeBucket, filterText } from "./ruleText";
import { TransitionFields } from "./TransitionFields";

type TextField = { [Name in keyof RuleFields]: RuleFields[Name] extends string ? Name : never }[keyof RuleFields];

/** Edits `original`, or adds a rule. */
export function RuleForm({ bucket, original, store }: RuleFormProps) {
  const [fields, setFields] = useState(() => fieldsOf(original));
  const set = (change: Partial<RuleFields>) => setFields({ ...fields, ...change });
  const text = (name: TextField) => ({
    value: fields[name],
    onChange: (event: ChangeEvent<HTMLInputElement>) => set({ [name]: event.target.value }),
  });
  const number = (name: TextField, min = 1) => ({ ...text(name), type: "number", min });
  const [typed, setTyped] = useState("");
  const save = useChange(async () => {
    if (expiresWholeBucket(fields) && typed !== bucket) throw new Error(`To save this rule, type ${bucket} above.`);
    await store(ruleOf(fields, original));
  });
  const unknown = unknownElements(original);
  const columns = { cols: { base: 1, xs: 2 }, spacing: "xs" };
  return (
    <Form onSubmit={save.mutate}>
      <TextInput label="Name" data-autofocus {...text("id")} />
      <Fieldset legend="Objects">
        <Stack gap="xs">
          <TextInput label="Prefix" placeholder="Whole bucket" {...text("prefix")} />
          <SimpleGrid {...columns}>
            <TextInput label="Larger than (bytes)" {...number("sizeAboveBytes", 0)} />
            <TextInput label="Smaller than (bytes)" {...number("sizeBelowBytes")} />
          </SimpleGrid>
          <TagFields tags={fields.tags} onChange={(tags) => set({ tags })} />
        </Stack>
      </Fieldset>
      <Fieldset legend="Actions">
        <SimpleGrid {...columns} style={{ alignItems: "end" }}>
          <TextInput label="Delete objects after (days)" {...number("expireDays")} />
          <TextInput
            type="date"
            label="Or from a date on (UTC)"
            value={fields.expireDate.slice(0, 10)}
            onChange={({ target }) => set({ expireDate: target.value && `${target.value}T00:00:00Z` })}
          />
          <TextInput label="Delete earlier versions after (days)" {...number("noncurrentDays")} />
          <TextInput label="Earlier versions to keep" {...number("noncurrentKept", 0)} />
          <TextInput label="Abort incomplete uploads after (days)" {...number("abortDays")} />
          <Checkbox
            label="Remove delete markers without versions"
            pb={8}
            checked={fields.removeMarkers}
            onChange={(event) => set({ removeMarkers: event.target.checked })}
          />
        </SimpleGrid>
        <Stack gap="xs" mt="xs">
          <TransitionFields transitions={fields.transitions} onChange={(transitions) => set({ transitions })} />
        </Stack>
      </Fieldset>
      <Switch
        label="Enabled"
        description={`${actionsText(fields)} Applies to: ${filterText(fields)}.`}
        checked={fields.enabled}
        onChange={(event) => set({ enabled: event.target.checked })}
      />
      {unknown.length > 0 && (
        <Text size="xs" c="dimmed">
          These elements of the rule stay as they are: {unknown.join(", ")}.
        </Text>
      )}
      {expiresWholeBucket(fields) && (
        <Alert color="orange" title="This rule deletes every object in the bucket">
          It also applies to the objects that are there now. Without versioning, they cannot be restored.
          <TextInput
            mt="xs"
            label="Type the bucket's name to confirm"
            autoCapitalize="none"
            value={typed}
            onChange={(event) => setTyped(event.target.value)}
          />
        </Alert>
      )}
      <DialogButtons action="Save rule" mutation={save} />
    </Form>
  );
}
