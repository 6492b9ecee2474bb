// SPDX-License-Identifier: Apache-2.0

import { modals } from "@mantine/modals";
import { useState } from "react";
import { saveAdmin } from "../api";
import type { AccessKey } from "../api/admin_types";
import { formatTime } from "../ui";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { readable } from "./forms/PolicyField";
import { type KeyDetails, KeyFields, keyLabels } from "./KeyFields";
import { useAccessChange } from "./queries";

export function openEditKey(key: AccessKey) {
  modals.open({ title: `Edit the key ${key.id}`, size: "lg", children: <EditKey stored={key} /> });
}

function EditKey({ stored }: { stored: AccessKey }) {
  const { id, name = "", description = "", policy = "", expires_unix_ms, buckets, read_only } = stored;
  const initial = { name, description, expires: "", policy: readable(policy), buckets, read_only };
  const [details, setDetails] = useState<KeyDetails>(initial);
  const save = useAccessChange(async () => {
    const changed = (field: "name" | "description" | "policy") =>
      details[field] === initial[field] ? undefined : details[field].trim();
    const request = {
      id,
      name: changed("name"),
      description: changed("description"),
      policy: changed("policy"),
      expires: details.expires.trim() || undefined,
      buckets: details.buckets === buckets ? undefined : { names: details.buckets },
      read_only: details.read_only === read_only ? undefined : details.read_only,
    };
    await saveAdmin("UpdateKey", stored, request, keyLabels);
  });
  return (
    <Form onSubmit={() => save.mutate(undefined, { onSuccess: () => modals.closeAll() })}>
      <KeyFields
        details={details}
        onChange={setDetails}
        storedBuckets={buckets}
        expiresPlaceholder={`Unchanged: ${expires_unix_ms ? formatTime(expires_unix_ms) : "never"}`}
      />
      <DialogButtons action="Save" mutation={save} />
    </Form>
  );
}
