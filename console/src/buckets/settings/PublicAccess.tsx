// SPDX-License-Identifier: Apache-2.0

import { Checkbox } from "@mantine/core";
import { SettingForm } from "./SettingForm";
import { useSetting, useSettingChange, useSettingDraft } from "./useSetting";

const BLOCKS = {
  BlockPublicAcls: "Refuse new public ACLs",
  IgnorePublicAcls: "Ignore existing public ACLs",
  BlockPublicPolicy: "Refuse a new public policy",
  RestrictPublicBuckets: "Ignore what a public policy allows to others",
};

export function PublicAccess({ bucket }: { bucket: string }) {
  const stored = useSetting(bucket, "publicAccessBlock");
  const draft = useSettingDraft(stored.data);
  const save = useSettingChange(draft.base);
  return (
    <SettingForm
      title="Block public access"
      stored={stored}
      label="Save block"
      changed={draft.changed}
      mutation={save}
      onDiscard={draft.discard}
      onSubmit={() => save.mutate(draft.applyTo, { onSuccess: draft.discard })}
    >
      {Object.entries(BLOCKS).map(([name, label]) => (
        <Checkbox
          key={name}
          label={label}
          checked={/true/i.test(draft.get(name))}
          onChange={(event) => draft.set(name, String(event.target.checked))}
        />
      ))}
    </SettingForm>
  );
}
