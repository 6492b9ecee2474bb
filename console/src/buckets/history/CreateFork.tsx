// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { useNavigate } from "react-router";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { callAdmin } from "../../api";
import { bucketPath } from "../paths";
import { useChange, useUsage } from "../queries";
import { TimeField } from "./TimeField";

/** Without a snapshot, it also asks for the time. */
export function openCreateFork(parent: string, snapshot?: string) {
  modals.open({ title: `Fork ${parent}`, children: <CreateFork parent={parent} snapshot={snapshot} /> });
}

function CreateFork({ parent, snapshot }: { parent: string; snapshot?: string }) {
  const navigate = useNavigate();
  const usage = useUsage(parent).data?.[0];
  const needsVersioning = usage !== undefined && usage.versioning !== "enabled";
  const [name, setName] = useInputState("");
  const [time, setTime] = useState("");
  const [enable_versioning, setEnableVersioning] = useInputState(false);
  const create = useChange(async () => {
    const at_unix_ms = time ? Date.parse(time) : undefined;
    if (at_unix_ms !== undefined && !(at_unix_ms > 0 && at_unix_ms <= Date.now()))
      throw new Error("Choose a time in the past.");
    const fork = await callAdmin("CreateFork", { name: name.trim(), parent, at_unix_ms, snapshot, enable_versioning });
    modals.closeAll();
    navigate(bucketPath(fork.name));
  });
  return (
    <Form onSubmit={create.mutate}>
      <Text size="sm" className="wrap">
        A fork is a private, writable bucket that starts with the objects of {parent}
        {snapshot && ` in snapshot ${snapshot}`}. Nothing is copied, and neither bucket sees the other's later changes.
      </Text>
      <TextInput label="Name" required data-autofocus autoCapitalize="none" value={name} onChange={setName} />
      {needsVersioning && (
        <Checkbox
          label={`Enable versioning for ${parent}`}
          description="Only a versioned bucket can be forked. It cannot become unversioned again."
          className="wrap"
          required
          checked={enable_versioning}
          onChange={setEnableVersioning}
        />
      )}
      {!needsVersioning && !snapshot && (
        <TimeField label="As of" description="Leave it empty for the present." value={time} onChange={setTime} />
      )}
      <DialogButtons action="Fork" mutation={create} />
    </Form>
  );
}
