// SPDX-License-Identifier: Apache-2.0

import { Stack, TextInput } from "@mantine/core";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { saveAdmin, useSession } from "../../api";
import type { UndoState } from "../../api/admin_types";
import { confirm, formatBytes, formatCount, formatExactTime, Panel, useEdit } from "../../ui";
import { Facts } from "../../ui/Facts";
import { useChange, useUsage } from "../queries";
import { windowText } from "./window";

export function UndoWindow({ bucket }: { bucket: string }) {
  return (
    <Panel title="Undo window">
      <Loaded query={useUsage(bucket)}>
        {([usage]) => usage?.undo && <WindowForm bucket={bucket} state={usage.undo} />}
      </Loaded>
    </Panel>
  );
}

function WindowForm({ bucket, state }: { bucket: string; state: UndoState }) {
  const { window_ms, is_default, deleted_objects, deleted_bytes } = state;
  const admin = useSession().role === "admin";
  const { base, draft = "", setDraft, discard } = useEdit<UndoState, string>(state);
  const save = useChange(() => saveAdmin("SetUndoWindow", base, { bucket, window: draft.replaceAll(" ", "") }));
  const submit = async () => {
    const message = "If the new window is shorter, what was removed before its start is erased. This cannot be undone.";
    if (deleted_objects === 0 || (await confirm({ title: "Change the undo window?", message, action: "Change" })))
      save.mutate(undefined, { onSuccess: discard });
  };
  return (
    <Stack gap="sm">
      <Facts
        facts={{
          Window: (window_ms > 0 ? windowText(window_ms) : "Off") + (is_default ? " (default)" : ""),
          "Reaches back to": window_ms > 0 && formatExactTime(state.complete_from_unix_ms),
          Holds: `${formatCount(deleted_objects, "object")} (${formatBytes(deleted_bytes)})`,
        }}
      />
      {admin && (
        <Form onSubmit={submit}>
          <TextInput
            label="New window"
            description="Such as 12h, 7d or default; 0 erases at once. Only the default ends early for lack of space."
            required
            withAsterisk={false}
            autoCapitalize="none"
            value={draft}
            onChange={(event) => setDraft(event.target.value)}
          />
          <SaveButton label="Save window" changed={draft !== ""} mutation={save} onDiscard={discard} />
        </Form>
      )}
    </Stack>
  );
}
