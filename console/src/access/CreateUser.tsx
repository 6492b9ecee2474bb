// SPDX-License-Identifier: Apache-2.0

import { Checkbox, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { callAdmin } from "../api";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { useAccessChange } from "./queries";

export function openCreateUser() {
  modals.open({ title: "Create a user", children: <CreateUser /> });
}

function CreateUser() {
  const [name, setName] = useInputState("");
  const [displayName, setDisplayName] = useInputState("");
  const [email, setEmail] = useInputState("");
  const [createsBuckets, setCreatesBuckets] = useInputState(false);
  const [managesKeys, setManagesKeys] = useInputState(false);
  const create = useAccessChange(async () => {
    const request = {
      name: name.trim(),
      display_name: displayName,
      email,
      create_buckets: createsBuckets,
      manage_keys: managesKeys,
    };
    const labels = { NAME: "User name", "--display-name": "Display name", "--email": "Email" };
    await callAdmin("CreateUser", request, labels);
    modals.closeAll();
  });
  return (
    <Form onSubmit={create.mutate}>
      <TextInput
        label="User name"
        description="Letters, digits and -_.@+$. Policies and ACLs refer to it."
        required
        data-autofocus
        autoCapitalize="none"
        value={name}
        onChange={setName}
      />
      <TextInput label="Display name" value={displayName} onChange={setDisplayName} />
      <TextInput label="Email" type="email" value={email} onChange={setEmail} />
      <Checkbox label="May create buckets, and owns them" checked={createsBuckets} onChange={setCreatesBuckets} />
      <Checkbox label="May manage their own keys" checked={managesKeys} onChange={setManagesKeys} />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}
