// SPDX-License-Identifier: Apache-2.0

import { Button } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { useState } from "react";
import { useSession } from "../api";
import { confirm } from "../ui";
import { Form } from "./forms/Form";
import { Loaded } from "./forms/Loaded";
import { ExamplesMenu, PolicyField, readable } from "./forms/PolicyField";
import { SaveButton } from "./forms/SaveButton";
import type { Examples } from "./policyExamples";
import { useAccessChange } from "./queries";

interface Props {
  /** The text of the policy; empty if there is none. */
  stored: UseQueryResult<string>;
  /** Stores a policy, or removes it if the text is empty. The server validates it. */
  store: (text: string) => Promise<unknown>;
  examples: Examples;
  /** Whether it can be removed. The default is true. */
  removable?: boolean;
}

export function PolicyEditor({ stored, store, examples, removable = true }: Props) {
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
        <Form onSubmit={() => submit(text.trimEnd())}>
          <PolicyField
            aria-label="Policy in JSON"
            placeholder="No policy. Enter one in the JSON language of IAM, or start from an example."
            readOnly={read_only}
            required={!removable}
            value={text}
            onChange={setDraft}
          />
          {!read_only && (
            <SaveButton label="Save policy" changed={draft !== undefined} mutation={save}>
              <ExamplesMenu examples={examples} onChoose={setDraft} />
              {current && removable && (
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
