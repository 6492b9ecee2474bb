// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Group, SimpleGrid, Textarea, TextInput } from "@mantine/core";
import { type ChangeEvent, useState } from "react";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { copyOf, element, setTexts, text, texts } from "../../s3/xml";
import { useChange } from "../queries";
import { type RuleFormProps, RulePanel } from "./RulePanel";
import { useDraft } from "./useSetting";

const METHODS = ["GET", "HEAD", "PUT", "POST", "DELETE"];

function describe(rule: Element, index: number) {
  const origins = texts(rule, "AllowedOrigin").map((origin) => (origin === "*" ? "any origin" : origin));
  return {
    name: text(rule, "ID") || `CORS rule ${index + 1}`,
    effect: `${texts(rule, "AllowedMethod").join(", ")} from ${origins.join(", ")}`,
  };
}

export function Cors({ bucket }: { bucket: string }) {
  return (
    <RulePanel
      bucket={bucket}
      title="CORS"
      setting="cors"
      element="CORSRule"
      noun="CORS rule"
      empty="No rules, so the store's default applies. A rule lets the pages of another origin send requests to this bucket."
      describe={describe}
      Form={CorsForm}
    />
  );
}

function CorsForm({ original, store }: RuleFormProps) {
  const draft = useDraft(original);
  const [lists, setLists] = useState<Record<string, string[]>>(
    original ? {} : { AllowedMethod: ["GET", "HEAD"], AllowedHeader: ["*"] },
  );
  const list = (name: string) => lists[name] ?? texts(original, name);
  const lines = (name: string) => ({
    rows: Math.min(8, list(name).length + 1),
    autoCapitalize: "none",
    spellCheck: false,
    value: list(name).join("\n"),
    onChange: (event: ChangeEvent<HTMLTextAreaElement>) =>
      setLists({ ...lists, [name]: event.target.value.split("\n") }),
  });
  const save = useChange(async () => {
    if (list("AllowedMethod").length === 0) throw new Error("Select at least one method.");
    const withPath = lists.AllowedOrigin?.find((origin) => /\/\/[^\s,]*\//.test(origin));
    if (withPath) throw new Error(`An origin has no path and no final slash: ${withPath}`);
    const rule = original ? copyOf(original) : element("CORSRule");
    for (const [name, values] of Object.entries(lists)) setTexts(rule, name, values.join().match(/[^\s,]+/g) ?? []);
    draft.applyTo(rule);
    await store(rule);
  });
  return (
    <Form onSubmit={save.mutate}>
      <Textarea
        label="Origins"
        description="One on each line. A * matches any text."
        placeholder="https://app.example.com"
        required
        data-autofocus
        {...lines("AllowedOrigin")}
      />
      <Checkbox.Group
        label="Methods"
        value={list("AllowedMethod")}
        onChange={(AllowedMethod) => setLists({ ...lists, AllowedMethod })}
      >
        <Group mt={6}>
          {METHODS.map((method) => (
            <Checkbox key={method} value={method} label={method} />
          ))}
        </Group>
      </Checkbox.Group>
      <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
        <Textarea label="Allowed headers" description="Those that a page may send." {...lines("AllowedHeader")} />
        <Textarea label="Exposed headers" description="Multipart uploads need ETag." {...lines("ExposeHeader")} />
        <TextInput label="Cache preflight responses (seconds)" type="number" {...draft.field("MaxAgeSeconds")} />
        <TextInput label="Name" placeholder="Optional" {...draft.field("ID")} />
      </SimpleGrid>
      <DialogButtons action="Save rule" mutation={save} />
    </Form>
  );
}
