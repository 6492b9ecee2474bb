// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Stack, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useLayoutEffect, useState } from "react";
import { callAdmin, useSession } from "../api";
import type { AccessKey } from "../api/admin_types";
import { formatTime, useUnsaved } from "../ui";
import { AccountSelect } from "./AccountSelect";
import { CopyField } from "./forms/CopyField";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { type KeyDetails, KeyFields, keyLabels } from "./KeyFields";
import { STORE_ACCOUNT, useAccessChange, useIsStore } from "./queries";

const modalId = "create-key";

export function openCreateKey(account: string) {
  const children = <CreateKey initialAccount={account} />;
  modals.open({ modalId, title: "Create an access key", size: "lg", closeOnClickOutside: false, children });
}

function CreateKey({ initialAccount }: { initialAccount: string }) {
  const [account, setAccount] = useInputState(initialAccount);
  const [details, setDetails] = useState<KeyDetails>({
    name: "",
    description: "",
    expires: "",
    policy: "",
    buckets: [],
    read_only: false,
  });
  const admin = useSession().role === "admin";
  const isStore = useIsStore();
  const create = useAccessChange(() => {
    const user = account === STORE_ACCOUNT ? undefined : account;
    const expires = details.expires.trim().replace(/^never$/i, "") || undefined;
    const request = { ...details, policy: details.policy.trim(), user, expires };
    return callAdmin("CreateKey", request, keyLabels);
  });
  if (create.data) return <Secret created={create.data} />;
  return (
    <Form onSubmit={create.mutate}>
      {admin && (
        <AccountSelect
          usersOnly={!isStore}
          label="Account"
          description={
            account === STORE_ACCOUNT ? "This account may do everything." : "The key has this user's rights."
          }
          data-autofocus
          value={account}
          onChange={setAccount}
        />
      )}
      <KeyFields details={details} onChange={setDetails} expiresPlaceholder="Never" />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}

function Secret({ created }: { created: AccessKey }) {
  // Only "Done" closes the dialog, because the secret is then gone.
  useLayoutEffect(() => modals.updateModal({ modalId, closeOnEscape: false, withCloseButton: false }), []);
  useUnsaved("The secret key cannot be shown again.");
  return (
    <Stack gap="sm">
      <Alert color="orange">Copy the secret key now. It cannot be shown again.</Alert>
      <CopyField label="Access key" value={created.id} />
      <CopyField label="Secret key" value={created.secret ?? ""} />
      <CopyField label="S3 endpoint" value={useSession().s3_url} />
      {created.expires_unix_ms && (
        <Text size="sm" c="dimmed">
          It expires on {formatTime(created.expires_unix_ms)}.
        </Text>
      )}
      <Button ml="auto" mt="xs" onClick={() => modals.closeAll()}>
        Done
      </Button>
    </Stack>
  );
}
