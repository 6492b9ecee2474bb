// SPDX-License-Identifier: Apache-2.0

import { NativeSelect } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useQueryClient } from "@tanstack/react-query";
import { saveAdmin } from "../api";
import type { User } from "../api/admin_types";
import { refreshBuckets } from "../buckets/queries";
import { notifyWarnings, useEdit } from "../ui";
import { AccountSelect } from "./AccountSelect";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { STORE_ACCOUNT, useAccessChange, useBucketNames, useUsers } from "./queries";

export function openAssignBucket(owner: string, bucket = "") {
  modals.open({ title: "Assign a bucket", children: <AssignBucket initial={{ owner, bucket }} /> });
}

function AssignBucket({ initial }: { initial: { owner: string; bucket: string } }) {
  const {
    base: users,
    draft: chosen = initial,
    setDraft,
  } = useEdit<User[] | undefined, typeof initial>(useUsers().data);
  const { owner, bucket } = chosen;
  const buckets = useBucketNames();
  const current = users?.find((user) => user.buckets.includes(bucket))?.name ?? STORE_ACCOUNT;
  const queries = useQueryClient();
  const assign = useAccessChange(async () => {
    const { warnings } = await saveAdmin("AssignBucket", current, { user: owner, bucket });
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
        onChange={(event) => setDraft({ owner, bucket: event.target.value })}
      />
      <AccountSelect
        label="New owner"
        description="The owner has full control of the bucket."
        value={owner}
        onChange={(next) => setDraft({ owner: next, bucket })}
      />
      <DialogButtons action="Assign" mutation={assign} />
    </Form>
  );
}
