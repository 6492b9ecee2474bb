// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Checkbox, Stack, TagsInput, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useLayoutEffect, useState } from "react";
import { callAdmin, useSession } from "../api";
import type { AccessKey } from "../api/admin_types";
import { AccountSelect } from "./AccountSelect";
import { CopyField } from "./forms/CopyField";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { STORE_ACCOUNT, useAccessChange, useBucketNames } from "./queries";

const modalId = "create-key";
const labels = { "--user": "Account", "--bucket": "Limit to buckets", "--expires": "Expires" };

export function openCreateKey(account: string) {
  const children = <CreateKey initialAccount={account} />;
  modals.open({ modalId, title: "Create an access key", size: "lg", closeOnClickOutside: false, children });
}

function CreateKey({ initialAccount }: { initialAccount: string }) {
  const [account, setAccount] = useInputState(initialAccount);
  const [buckets, setBuckets] = useState<string[]>([]);
  const [expires, setExpires] = useInputState("");
  const [readOnly, setReadOnly] = useInputState(false);
  const names = useBucketNames().data;
  const create = useAccessChange(() => {
    const user = account === STORE_ACCOUNT ? undefined : account;
    return callAdmin("CreateKey", { user, buckets, expires: expires.trim() || undefined, read_only: readOnly }, labels);
  });
  if (create.data) return <Secret created={create.data} />;
  return (
    <Form onSubmit={create.mutate}>
      <AccountSelect
        label="Account"
        description={account === STORE_ACCOUNT ? "This account may do everything." : "The key has this user's rights."}
        data-autofocus
        value={account}
        onChange={setAccount}
      />
      <TagsInput
        label="Limit to buckets"
        placeholder={buckets.length > 0 ? "" : "All buckets, including new ones"}
        data={names}
        value={buckets}
        onChange={setBuckets}
      />
      <TextInput
        label="Expires"
        description="A duration such as 12h or 90d, or a date such as 2030-01-31."
        placeholder="Never"
        value={expires}
        onChange={setExpires}
      />
      <Checkbox label="Read-only" checked={readOnly} onChange={setReadOnly} />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}

function Secret({ created }: { created: AccessKey }) {
  // Only "Done" closes the dialog, because the secret is then gone.
  useLayoutEffect(() => modals.updateModal({ modalId, closeOnEscape: false, withCloseButton: false }), []);
  return (
    <Stack gap="sm">
      <Alert color="orange">Copy the secret key now. It cannot be shown again.</Alert>
      <CopyField label="Access key" value={created.id} />
      <CopyField label="Secret key" value={created.secret ?? ""} />
      <CopyField label="S3 endpoint" value={useSession().s3_url} />
      <Button ml="auto" mt="xs" onClick={() => modals.closeAll()}>
        Done
      </Button>
    </Stack>
  );
}
