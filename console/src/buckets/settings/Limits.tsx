// SPDX-License-Identifier: Apache-2.0

import { Form } from "../../access/forms/Form";
import { isEdited, LimitFields, type LimitsDraft, parseLimits } from "../../access/forms/LimitFields";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { saveAdmin, useSession } from "../../api";
import type { Bucket } from "../../api/admin_types";
import { Panel, useEdit } from "../../ui";
import { useChange, useUsage } from "../queries";

export function Limits({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const usage = useUsage(bucket);
  const { base, draft = {}, setDraft, discard } = useEdit<Bucket | undefined, LimitsDraft>(usage.data?.[0]);
  const save = useChange(async () => {
    if (base && isEdited(draft)) await saveAdmin("SetBucketLimits", base, { bucket, limits: parseLimits(draft) });
  });
  return (
    <Panel title="Rate limits">
      <Loaded query={usage}>
        {() => (
          <Form onSubmit={() => save.mutate(undefined, { onSuccess: discard })}>
            <LimitFields stored={base?.limits} draft={draft} onChange={setDraft} readOnly={!admin} />
            {admin && <SaveButton label="Save limits" changed={isEdited(draft)} mutation={save} onDiscard={discard} />}
          </Form>
        )}
      </Loaded>
    </Panel>
  );
}
