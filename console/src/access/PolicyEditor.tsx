// SPDX-License-Identifier: Apache-2.0

import { Button } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useSession } from "../api";
import { confirm, useEdit } from "../ui";
import { Form } from "./forms/Form";
import { Loaded } from "./forms/Loaded";
import { ExamplesMenu, PolicyField, readable } from "./forms/PolicyField";
import { SaveButton } from "./forms/SaveButton";
import { type Examples, withStatements } from "./policyExamples";
import { useAccessChange } from "./queries";

/** Saves the policy with one more statement. */
export type AddStatement = (statement: object) => Promise<unknown>;

interface Props<Stored> {
  /** Its `policy` is empty if there is none. */
  stored: UseQueryResult<Stored>;
  /** Stores a policy, or removes it if the text is empty. The server validates it. */
  store: (edited: Stored, text: string) => Promise<unknown>;
  examples: Examples;
  /** Whether it can be removed. The default is true. */
  removable?: boolean;
  fixed?: boolean;
  /** More buttons. They get no `add` while there is unsaved input. */
  more?: (add?: AddStatement) => ReactNode;
}

export function PolicyEditor<Stored extends { policy: string }>(props: Props<Stored>) {
  const { stored, store, examples, removable = true, fixed = false, more } = props;
  const readOnly = useSession().read_only || fixed;
  const { base, draft, setDraft, discard } = useEdit<Stored | undefined, string>(stored.data);
  const text = draft ?? readable(base?.policy ?? "");
  // Dialogs keep this function, and so the state that the page showed when they opened.
  const replace = async (next: string) => base && store(base, next).finally(stored.refetch);
  const save = useAccessChange((change: () => Promise<unknown>) => change().then(discard));
  const submit = async (next: string) => {
    const message = "What it allows and denies ends within a second.";
    if (next || (await confirm({ title: "Remove this policy?", message, action: "Remove" })))
      save.mutate(() => replace(next));
  };
  return (
    <Loaded query={stored}>
      {({ policy }) => (
        <Form onSubmit={() => submit(text.trimEnd())}>
          <PolicyField
            aria-label="Policy in JSON"
            placeholder="No policy. Enter one in the JSON language of IAM, or start from an example."
            readOnly={readOnly}
            required={!removable}
            value={text}
            onChange={setDraft}
          />
          {!readOnly && (
            <SaveButton label="Save policy" changed={draft !== undefined} mutation={save} onDiscard={discard}>
              <ExamplesMenu examples={examples} value={text} onChange={setDraft} />
              {more?.(draft === undefined ? (statement) => replace(withStatements(text, [statement])) : undefined)}
              {policy && removable && (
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
