// SPDX-License-Identifier: Apache-2.0

import { TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { isStale, saveAdmin } from "../api";
import { notifyWarnings } from "../ui";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { ExamplesMenu, PolicyField } from "./forms/PolicyField";
import { userExamples } from "./policyExamples";
import { useAccessChange } from "./queries";

export function openCreatePolicy(onCreated: (name: string) => void) {
  const children = <CreatePolicy onCreated={onCreated} />;
  modals.open({ title: "Create a policy", size: "lg", closeOnClickOutside: false, children });
}

function CreatePolicy({ onCreated }: { onCreated: (name: string) => void }) {
  const [text, setText] = useInputState("");
  const [policy, setPolicy] = useState("");
  const create = useAccessChange(async () => {
    const name = text.trim();
    const { warnings } = await saveAdmin("PutNamedPolicy", "", { name, policy }, { NAME: "Policy name" }).catch(
      (error) => {
        throw isStale(error) ? new Error(`The policy ${name} exists already.`) : error;
      },
    );
    notifyWarnings(warnings);
    modals.closeAll();
    onCreated(name);
  });
  return (
    <Form onSubmit={create.mutate}>
      <TextInput
        label="Policy name"
        description="Without spaces and commas."
        required
        data-autofocus
        autoCapitalize="none"
        value={text}
        onChange={setText}
      />
      <PolicyField label="Policy in JSON" required value={policy} onChange={setPolicy} />
      <ExamplesMenu examples={userExamples} value={policy} onChange={setPolicy} />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}
