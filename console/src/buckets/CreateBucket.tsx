// SPDX-License-Identifier: Apache-2.0

import { Checkbox, TextInput } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { useNavigate } from "react-router";
import { DialogButtons } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { NOTHING_EDITED } from "../api";
import { createBucket, listBuckets, putVersioning } from "../s3/buckets";
import { notifyError } from "../ui";
import { bucketPath } from "./paths";
import { useChange } from "./queries";

export function openCreateBucket() {
  modals.open({ title: "Create a bucket", children: <CreateBucket /> });
}

function CreateBucket() {
  const navigate = useNavigate();
  const [typed, setName] = useState("");
  const name = typed.trim();
  const [versioning, setVersioning] = useState(false);
  const [lock, setLock] = useState(false);
  const create = useChange(async () => {
    // Creating one's own bucket again succeeds in S3, and this form would then change its versioning.
    const existing = await listBuckets().catch(() => []);
    if (existing.some((bucket) => bucket.name === name)) throw new Error("A bucket with this name already exists.");
    await createBucket(name, lock);
    if (versioning && !lock) {
      await putVersioning(name, NOTHING_EDITED, "Enabled").catch((error) =>
        notifyError(error, "The new bucket is not versioned"),
      );
    }
    modals.closeAll();
    navigate(bucketPath(name));
  });
  return (
    <Form onSubmit={create.mutate}>
      <TextInput
        label="Name"
        description="Up to 63 letters, digits, dots, hyphens and underscores. Some S3 clients need lowercase."
        required
        data-autofocus
        autoCapitalize="none"
        value={typed}
        onChange={(event) => setName(event.target.value)}
      />
      <Checkbox
        label="Versioning"
        description="Keeps objects that are replaced or deleted."
        checked={versioning || lock}
        disabled={lock}
        onChange={(event) => setVersioning(event.target.checked)}
      />
      <Checkbox
        label="Object lock"
        description="Allows protecting versions from deletion. It cannot be disabled later."
        checked={lock}
        onChange={(event) => setLock(event.target.checked)}
      />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}
