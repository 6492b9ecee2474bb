// SPDX-License-Identifier: Apache-2.0

import { useState } from "react";
import { Form } from "../../access/forms/Form";
import { isEdited, LimitFields, type LimitsDraft, parseLimits } from "../../access/forms/LimitFields";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { callAdmin, useSession } from "../../api";
import { Panel } from "../../ui";
import { useChange, useUsage } from "../queries";

export function Limits({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const [draft, setDraft] = useState<LimitsDraft>({});
  const save = useChange(async () => {
    if (isEdited(draft)) await callAdmin("SetBucketLimits", { bucket, limits: parseLimits(draft) });
  });
  return (
    <Panel title="Rate limits">
      <Loaded query={useUsage(bucket)}>
        {([usage]) => (
          <Form onSubmit={() => save.mutate(undefined, { onSuccess: () => setDraft({}) })}>
            <LimitFields stored={usage?.limits} draft={draft} onChange={setDraft} readOnly={!admin} />
            {admin && <SaveButton label="Save limits" changed={isEdited(draft)} mutation={save} />}
          </Form>
        )}
      </Loaded>
    </Panel>
  );
}
