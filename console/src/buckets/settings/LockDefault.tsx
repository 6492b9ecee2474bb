// SPDX-License-Identifier: Apache-2.0

import { Button, Fieldset, Group, NativeSelect, Text, TextInput } from "@mantine/core";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { useSession } from "../../api";
import { type BucketLock, type DefaultRetention, type LockMode, putBucketLock } from "../../s3/lock";
import { confirm, ErrorAlert, Panel, useEdit } from "../../ui";
import { LockModeSelect } from "../LockModeSelect";
import { useBucketLock, useChange, useVersioning } from "../queries";

export function LockDefault({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  return (
    <Panel title="Object lock">
      <Loaded query={useBucketLock(bucket)}>
        {(lock) => (
          <Fieldset variant="unstyled" disabled={read_only}>
            {lock.enabled ? <DefaultForm bucket={bucket} lock={lock} /> : <EnableLock bucket={bucket} lock={lock} />}
          </Fieldset>
        )}
      </Loaded>
    </Panel>
  );
}

function EnableLock({ bucket, lock }: { bucket: string; lock: BucketLock }) {
  const versioning = useVersioning(bucket).data;
  const needsVersioning = versioning === "Off" || versioning === "Suspended";
  const enable = useChange((edited: BucketLock) => putBucketLock(bucket, edited));
  const ask = async () => {
    const message = "Object lock cannot be disabled, and versioning can no longer be suspended.";
    if (await confirm({ title: "Enable object lock?", message, action: "Enable" })) enable.mutate(lock);
  };
  return (
    <>
      <Text size="sm" c="dimmed" mb="sm">
        Object lock protects versions from deletion. {needsVersioning && "Enable versioning first."}
      </Text>
      <ErrorAlert error={enable.error} />
      <Button size="xs" variant="default" disabled={needsVersioning} loading={enable.isPending} onClick={ask}>
        Enable object lock
      </Button>
    </>
  );
}

type Draft = { mode?: LockMode | ""; period?: string; unit?: DefaultRetention["unit"] };

function DefaultForm({ bucket, lock }: { bucket: string; lock: BucketLock }) {
  const { base, draft, setDraft, discard } = useEdit<BucketLock, Draft>(lock);
  const stored = base.retention;
  const {
    mode = stored?.mode ?? "",
    period = String(stored?.period ?? 30),
    unit = stored?.unit ?? "Days",
  } = draft ?? {};
  const save = useChange(() => putBucketLock(bucket, base, mode ? { mode, period: Number(period), unit } : undefined));
  const submit = async () => {
    const message = `Nobody will be able to delete a new version for ${period} ${unit.toLowerCase()}.`;
    if (mode === "COMPLIANCE" && !(await confirm({ title: "Lock all new versions?", message, action: "Lock" }))) return;
    save.mutate(undefined, { onSuccess: discard });
  };
  return (
    <Form onSubmit={submit}>
      <LockModeSelect
        label="Retention of new versions"
        value={mode}
        onChange={(next) => setDraft({ ...draft, mode: next })}
      />
      {mode && (
        <Group grow gap="xs">
          <TextInput
            type="number"
            min={1}
            label="Period"
            required
            value={period}
            onChange={(event) => setDraft({ ...draft, period: event.target.value })}
          />
          <NativeSelect
            label="Unit"
            data={["Days", "Years"]}
            value={unit}
            onChange={(event) => setDraft({ ...draft, unit: event.target.value as DefaultRetention["unit"] })}
          />
        </Group>
      )}
      <SaveButton label="Save retention" changed={draft !== undefined} mutation={save} onDiscard={discard} />
    </Form>
  );
}
