// SPDX-License-Identifier: Apache-2.0

import { Fieldset, NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { child, copyOf, editChild, element, setTexts, text } from "../../s3/xml";
import { useChange } from "../queries";
import { type RuleFormProps, RulePanel } from "./RulePanel";
import { useDraft } from "./useSetting";

export const PROTOCOLS = [{ value: "", label: "As requested" }, "https", "http"];

const NEW_PREFIX = "ReplaceKeyPrefixWith";
const NEW_KEY = "ReplaceKeyWith";
const KEY_CHANGES = [
  { value: "", label: "Keep it" },
  { value: NEW_PREFIX, label: "Replace the prefix" },
  { value: NEW_KEY, label: "Replace the whole key" },
];

function describe(rule: Element, index: number) {
  const prefix = text(rule, "Condition", "KeyPrefixEquals");
  const error = text(rule, "Condition", "HttpErrorCodeReturnedEquals");
  const part = (name: string) => child(rule, "Redirect", name)?.textContent;
  return {
    name: `Redirect ${index + 1}`,
    filter: error && `on error ${error}`,
    effect: `/${prefix}* to ${part("HostName") ?? ""}/${part(NEW_KEY) ?? `${part(NEW_PREFIX) ?? prefix}*`}`,
  };
}

export function Redirects({ bucket }: { bucket: string }) {
  return (
    <RulePanel
      bucket={bucket}
      title="Website redirects"
      setting="website"
      within="RoutingRules"
      element="RoutingRule"
      noun="redirect"
      empty="No redirects. A redirect sends the visitors of a prefix to another address."
      describe={describe}
      Form={RedirectForm}
    />
  );
}

function RedirectForm({ original, store }: RuleFormProps) {
  const draft = useDraft(original);
  // An empty replacement differs from none.
  const stored = child(original, "Redirect", NEW_KEY) ?? child(original, "Redirect", NEW_PREFIX);
  const [change, setChange] = useInputState(stored?.localName ?? "");
  const [replacement, setReplacement] = useInputState(text(stored));
  const save = useChange(async () => {
    const rule = original ? copyOf(original) : element("RoutingRule");
    draft.applyTo(rule);
    editChild(rule, "Redirect", (redirect) => {
      for (const name of [NEW_KEY, NEW_PREFIX]) setTexts(redirect, name, name === change ? [replacement] : []);
    });
    if (!child(rule, "Redirect")) throw new Error("Enter a host, or replace the key.");
    await store(rule);
  });
  const columns = { cols: { base: 1, xs: 2 }, spacing: "xs" };
  return (
    <Form onSubmit={save.mutate}>
      <Fieldset legend="Requests">
        <SimpleGrid {...columns}>
          <TextInput label="Prefix" placeholder="Any" data-autofocus {...draft.field("Condition/KeyPrefixEquals")} />
          <TextInput
            label="Only on this error"
            placeholder="Such as 404"
            type="number"
            min={400}
            max={599}
            {...draft.field("Condition/HttpErrorCodeReturnedEquals")}
          />
        </SimpleGrid>
      </Fieldset>
      <Fieldset legend="Redirect to">
        <SimpleGrid {...columns}>
          <TextInput label="Host" placeholder="As requested" {...draft.field("Redirect/HostName")} />
          <NativeSelect label="Protocol" data={PROTOCOLS} {...draft.field("Redirect/Protocol")} />
          <NativeSelect label="Key" data={KEY_CHANGES} value={change} onChange={setChange} />
          <TextInput
            label="Replacement"
            autoCapitalize="none"
            disabled={!change}
            value={replacement}
            onChange={setReplacement}
          />
          <TextInput
            label="Status"
            placeholder="301"
            type="number"
            min={301}
            max={308}
            {...draft.field("Redirect/HttpRedirectCode")}
          />
        </SimpleGrid>
      </Fieldset>
      <DialogButtons action="Save redirect" mutation={save} />
    </Form>
  );
}
