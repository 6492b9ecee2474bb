// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Divider, Fieldset, Stack, Switch } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { useSession } from "../../api";
import {
  getLegalHold,
  getRetention,
  type LockMode,
  putLegalHold,
  putRetention,
  type Retention,
  type StoredRetention,
} from "../../s3/lock";
import type { Stated } from "../../s3/request";
import type { ObjectRef } from "../../s3/target";
import { confirm, ErrorAlert, formatTime, localTime, useEdit } from "../../ui";
import { TimeField } from "../history/TimeField";
import { LockModeSelect } from "../LockModeSelect";
import { BUCKETS, useChange } from "../queries";

export function ObjectLock({ object }: { object: ObjectRef }) {
  const hold = useQuery({ queryKey: [BUCKETS, object, "legal hold"], queryFn: () => getLegalHold(object) });
  const retention = useQuery({ queryKey: [BUCKETS, object, "retention"], queryFn: () => getRetention(object) });
  const setHold = useChange(([edited, on]: [Stated, boolean]) => putLegalHold(object, edited, on));
  return (
    <Fieldset variant="unstyled" disabled={useSession().read_only}>
      <Stack>
        <Loaded query={hold}>
          {({ on, ...edited }) => (
            <Switch
              label="Legal hold"
              description="While it is on, this version cannot be deleted."
              checked={setHold.isPending ? setHold.variables[1] : on}
              disabled={setHold.isPending}
              onChange={(event) => setHold.mutate([edited, event.target.checked])}
            />
          )}
        </Loaded>
        <ErrorAlert error={setHold.error} />
        <Divider />
        <Loaded query={retention}>{(read) => <RetentionForm object={object} read={read} />}</Loaded>
      </Stack>
    </Fieldset>
  );
}

function RetentionForm({ object, read }: { object: ObjectRef; read: StoredRetention }) {
  const { base, draft, setDraft, discard } = useEdit<StoredRetention, { mode?: LockMode | ""; until?: string }>(read);
  const stored = base.retention;
  const [bypass, setBypass] = useState(false);
  const { mode = stored?.mode ?? "", until = stored ? localTime(stored.untilMs).slice(0, 16) : "" } = draft ?? {};
  const save = useChange((retention: Retention | null) => putRetention(object, base, retention, bypass));
  const submit = async () => {
    // The input has no seconds, so an unedited date would shorten the retention.
    const untilMs = stored && draft?.until === undefined ? stored.untilMs : Date.parse(until);
    const message = `Nobody will be able to delete this version or shorten its retention before ${formatTime(untilMs)}.`;
    if (mode === "COMPLIANCE" && !(await confirm({ title: "Lock this version?", message, action: "Lock" }))) return;
    save.mutate(mode ? { mode, untilMs } : null, { onSuccess: discard });
  };
  return (
    <Form onSubmit={submit}>
      <LockModeSelect label="Retention" value={mode} onChange={(next) => setDraft({ ...draft, mode: next })} />
      {mode && (
        <TimeField label="Retain until" required value={until} onChange={(until) => setDraft({ ...draft, until })} />
      )}
      {stored?.mode === "GOVERNANCE" && (
        <Checkbox
          label="Bypass governance retention"
          description="Needed to shorten or remove it."
          checked={bypass}
          onChange={(event) => setBypass(event.target.checked)}
        />
      )}
      <SaveButton label="Save retention" changed={draft !== undefined} mutation={save} onDiscard={discard} />
    </Form>
  );
}
