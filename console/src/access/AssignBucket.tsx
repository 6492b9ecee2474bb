// SPDX-License-Identifier: Apache-2.0

import { NativeSelect } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useQueryClient } from "@tanstack/react-query";
import { callAdmin } from "../api";
import { refreshBuckets } from "../buckets/queries";
import { notifyWarnings } from "../ui";
import { AccountSelect } from "./AccountSelect";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { STORE_ACCOUNT, useAccessChange, useBucketNames, useUsers } from "./queries";

export function openAssignBucket(owner: string, bucket = "") {
  modals.open({ title: "Assign a bucket", children: <AssignBucket initial={{ owner, bucket }} /> });
}

function AssignBucket({ initial }: { initial: { owner: string; bucket: string } }) {
  const [owner, setOwner] = useInputState(initial.owner);
  const [bucket, setBucket] = useInputState(initial.bucket);
  const buckets = useBucketNames();
  const current = useUsers().data?.find((user) => user.buckets.includes(bucket))?.name ?? STORE_ACCOUNT;
  const queries = useQueryClient();
  const assign = useAccessChange(async () => {
    const { warnings } = await callAdmin("AssignBucket", { user: owner, bucket });
    await refreshBuckets(queries);
    notifyWarnings(warnings);
    modals.closeAll();
  });
  return (
    <Form onSubmit={assign.mutate}>
      <NativeSelect
        label="Bucket"
        description={bucket && `It belongs to ${current}.`}
        inputWrapperOrder={["label", "input", "description", "error"]}
        required
        data-autofocus
        data={["", ...(buckets.data ?? [])]}
        error={buckets.error?.message}
        value={bucket}
        onChange={setBucket}
      />
      <AccountSelect
        label="New owner"
        description="The owner has full control of the bucket."
        value={owner}
        onChange={setOwner}
      />
      <DialogButtons action="Assign" mutation={assign} />
    </Form>
  );
}
