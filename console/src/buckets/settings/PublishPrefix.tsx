// SPDX-License-Identifier: Apache-2.0

import { Button, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import type { AddStatement } from "../../access/PolicyEditor";
import { publicStatement } from "../../access/policyExamples";
import { useChange } from "../queries";

/** A button whose dialog adds one public prefix to the bucket's policy. */
export function PublishPrefix({ bucket, add }: { bucket: string; add?: AddStatement }) {
  const open = () =>
    add && modals.open({ title: "Publish a prefix", children: <PrefixForm bucket={bucket} add={add} /> });
  return (
    <Button size="xs" variant="default" disabled={!add} onClick={open}>
      Publish a prefix
    </Button>
  );
}

function PrefixForm({ bucket, add }: { bucket: string; add: AddStatement }) {
  const [input, setInput] = useInputState("public/");
  // Without its slash, "pub" would also publish "public-keys/".
  const prefix = input.trim().replace(/^\/+/, "").replace(/[^/]$/, "$&/");
  const save = useChange(async () => {
    if (!prefix || /[*?$]/.test(prefix)) throw new Error("Enter the name of a directory, without * ? and $.");
    await add(publicStatement(bucket, prefix));
    modals.closeAll();
  });
  return (
    <Form onSubmit={save.mutate}>
      <TextInput label="Prefix" required data-autofocus autoCapitalize="none" value={input} onChange={setInput} />
      <Text size="sm" className="wrap">
        Anyone who can reach the store may download from <b>{`${bucket}/${prefix || "…"}`}</b> without a key, but not
        list it. The rest of the policy stays, and its Denies still apply.
      </Text>
      <DialogButtons action="Publish" mutation={save} />
    </Form>
  );
}
