// SPDX-License-Identifier: Apache-2.0

import { Button, Checkbox, Group, List, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { notifications } from "@mantine/notifications";
import { callAdmin, saveAdmin, useSession } from "../api";
import type { AccessKey } from "../api/admin_types";
import { ErrorAlert, formatCount } from "../ui";
import { REOPEN } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { keyText, STORE_ACCOUNT, useAccessChange, useKeys } from "./queries";

type Action = "Disable" | "Remove";

function opener(action: Action) {
  return (key: AccessKey) =>
    modals.open({ title: `${action} this key?`, children: <RevokeKey stored={key} action={action} /> });
}

export const openDisableKey = opener("Disable");
export const openRemoveKey = opener("Remove");

function RevokeKey({ stored, action }: { stored: AccessKey; action: Action }) {
  const { id } = stored;
  const { access_key: ownId } = useSession();
  const keys = useKeys().data ?? [];
  const created = keys.filter((key) => key.creators?.names.includes(id) && !key.disabled && key.id !== ownId);
  const [withCreated, setWithCreated] = useInputState(true);
  const revoke = useAccessChange(async () => {
    const request = { id, disable_created: withCreated };
    const response = await (action === "Remove"
      ? callAdmin("RemoveKey", request)
      : saveAdmin("UpdateKey", stored, { ...request, disabled: true }));
    const count = response.created?.disabled.length;
    if (count)
      notifications.show({ message: `Also disabled ${formatCount(count, "key")} created with ${keyText(id)}.` });
  });
  return (
    <Form onSubmit={() => revoke.mutate(undefined, { onSuccess: () => modals.closeAll() })}>
      <Text size="sm" className="wrap">
        Clients and shared links that use {id} stop working.
        {id === ownId && " You are logged in with this key, and will be logged out."}
      </Text>
      {created.length > 0 && (
        <>
          <Checkbox
            label={`Also disable ${formatCount(created.length, "key")} created with it`}
            description="Whoever had this key may know their secrets. You can enable each of them again."
            checked={withCreated}
            onChange={setWithCreated}
          />
          <List
            size="sm"
            aria-label="Keys created with it"
            className="wrap"
            pl="xl"
            mah={200}
            style={{ overflowY: "auto" }}
          >
            {created.map((key) => (
              <List.Item key={key.id}>
                {[key.id, key.user ?? STORE_ACCOUNT, key.name].filter(Boolean).join(" · ")}
              </List.Item>
            ))}
          </List>
        </>
      )}
      <ErrorAlert error={revoke.error} ifStale={REOPEN} />
      <Group justify="flex-end" gap="xs" mt="xs">
        <Button variant="default" onClick={() => modals.closeAll()}>
          Cancel
        </Button>
        <Button type="submit" color="red" loading={revoke.isPending}>
          {action}
        </Button>
      </Group>
    </Form>
  );
}
