// SPDX-License-Identifier: Apache-2.0

import { TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { findRow } from "../../s3/listing";
import { createDirectory } from "../../s3/objects";
import { typedDirectory } from "../paths";
import { useChange } from "../queries";

export function openNewDirectory(bucket: string, parent: string) {
  modals.open({ title: "New directory", children: <NewDirectory bucket={bucket} parent={parent} /> });
}

function NewDirectory({ bucket, parent }: { bucket: string; parent: string }) {
  const [name, setName] = useInputState("");
  const create = useChange(async () => {
    const key = parent + typedDirectory(name);
    if (key === parent) throw new Error("Enter a name.");
    if (await findRow(bucket, key)) throw new Error("This directory exists already.");
    await createDirectory({ bucket, key });
    modals.closeAll();
  });
  return (
    <Form onSubmit={create.mutate}>
      <TextInput label="Name" required data-autofocus autoCapitalize="none" value={name} onChange={setName} />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}
