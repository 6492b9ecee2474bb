// SPDX-License-Identifier: Apache-2.0

import { Button, Menu, Text, Textarea } from "@mantine/core";
import { IconChevronDown } from "@tabler/icons-react";
import type { UseQueryResult } from "@tanstack/react-query";
import { useState } from "react";
import { useSession } from "../api";
import { confirm } from "../ui";
import { Form } from "./forms/Form";
import { Loaded } from "./forms/Loaded";
import { SaveButton } from "./forms/SaveButton";
import type { Examples } from "./policyExamples";
import { useAccessChange } from "./queries";

interface Props {
  /** The text of the policy; empty if there is none. */
  stored: UseQueryResult<string>;
  /** Stores a policy, or removes it if the text is empty. The server validates it. */
  store: (text: string) => Promise<unknown>;
  examples: Examples;
}

/** Indents a policy that is on one line, and keeps any other layout. */
function readable(text: string): string {
  try {
    return text.trim().includes("\n") ? text : JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
}

export function PolicyEditor({ stored, store, examples }: Props) {
  const { read_only } = useSession();
  const [draft, setDraft] = useState<string>();
  const text = draft ?? readable(stored.data ?? "");
  const save = useAccessChange(async (next: string) => {
    await store(next);
    await stored.refetch();
    setDraft(undefined);
  });
  const submit = async (next: string) => {
    const message = "What it allows and denies ends within a second.";
    if (next || (await confirm({ title: "Remove this policy?", message, action: "Remove" }))) save.mutate(next);
  };
  return (
    <Loaded query={stored}>
      {(current) => (
        <Form onSubmit={() => submit(text.trim())}>
          <Textarea
            aria-label="Policy in JSON"
            placeholder="No policy. Enter one in the JSON language of IAM, or start from an example."
            rows={Math.min(24, Math.max(5, text.split("\n").length + 1))}
            resize="vertical"
            spellCheck={false}
            autoCapitalize="none"
            readOnly={read_only}
            styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)", fontSize: 12.5 } }}
            value={text}
            onChange={(event) => setDraft(event.target.value)}
          />
          {/"AWS":\s*"USER"|:::BUCKET["/]/.test(text) && (
            <Text size="sm" c="orange">
              Replace the example's placeholder, USER or BUCKET, with a real name.
            </Text>
          )}
          {!read_only && (
            <SaveButton label="Save policy" changed={draft !== undefined} mutation={save}>
              <Menu position="bottom-start">
                <Menu.Target>
                  <Button size="xs" variant="default" rightSection={<IconChevronDown size={14} />}>
                    Examples
                  </Button>
                </Menu.Target>
                <Menu.Dropdown>
                  {Object.entries(examples).map(([name, example]) => (
                    <Menu.Item key={name} onClick={() => setDraft(JSON.stringify(example, null, 2))}>
                      {name}
                    </Menu.Item>
                  ))}
                </Menu.Dropdown>
              </Menu>
              {current && (
                <Button size="xs" variant="subtle" color="red" onClick={() => submit("")}>
                  Remove policy
                </Button>
              )}
            </SaveButton>
          )}
        </Form>
      )}
    </Loaded>
  );
}
