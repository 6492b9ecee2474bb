// SPDX-License-Identifier: Apache-2.0

import { Autocomplete, Checkbox, Fieldset, NativeSelect } from "@mantine/core";
import { OPTIONS_SHOWN } from "../../access/forms/Choice";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { namesOf } from "../../access/queries";
import { useSession } from "../../api";
import { useKmsKeys } from "../../integrations/queries";
import { changeEncryption, type DefaultEncryption, encryptionIn, SSE_KMS, SSE_S3 } from "../../s3/encryption";
import type { StoredSetting } from "../../s3/settings";
import { confirm, Panel, useEdit } from "../../ui";
import { useSetting, useSettingChange } from "./useSetting";

const ALGORITHMS = [
  { value: "", label: "No default" },
  { value: SSE_S3, label: "With the store's key (SSE-S3)" },
  { value: SSE_KMS, label: "With a named key (SSE-KMS)" },
];

export function Encryption({ bucket }: { bucket: string }) {
  const stored = useSetting(bucket, "encryption");
  return (
    <Panel title="Encryption">
      <Fieldset variant="unstyled" disabled={useSession().read_only}>
        <Loaded query={stored}>{(setting) => <EncryptionForm setting={setting} />}</Loaded>
      </Fieldset>
    </Panel>
  );
}

function EncryptionForm({ setting }: { setting: StoredSetting }) {
  const { read_only } = useSession();
  const { base, draft, setDraft, discard } = useEdit<StoredSetting, Partial<DefaultEncryption>>(setting);
  const stored = encryptionIn(base.root);
  const { algorithm, key, blocksCustomerKeys } = { ...stored, ...draft };
  const save = useSettingChange(base);
  const submit = async () => {
    const message = "New objects may be stored unencrypted, and SSE-C is allowed. Existing objects stay as they are.";
    const question = { title: "Remove the default encryption?", message, action: "Remove" };
    if (stored.algorithm && !algorithm && !(await confirm(question))) return;
    save.mutate((root) => changeEncryption(root, draft ?? {}), { onSuccess: discard });
  };
  return (
    <Form onSubmit={submit}>
      <NativeSelect
        label="Encrypt new objects"
        description="Existing objects stay as they are."
        data={ALGORITHMS}
        value={algorithm}
        onChange={(event) => setDraft({ ...draft, algorithm: event.target.value })}
      />
      {algorithm === SSE_KMS && <KeyField value={key} onChange={(next) => setDraft({ ...draft, key: next })} />}
      {algorithm && (
        <Checkbox
          label="Refuse uploads with a client's own key (SSE-C)"
          checked={blocksCustomerKeys}
          onChange={(event) => setDraft({ ...draft, blocksCustomerKeys: event.target.checked })}
        />
      )}
      {!read_only && (
        <SaveButton label="Save encryption" changed={draft !== undefined} mutation={save} onDiscard={discard} />
      )}
    </Form>
  );
}

/** It takes any name, because a bucket's owner may use keys without the right to list them. */
function KeyField(props: { value: string; onChange: (key: string) => void }) {
  const keys = useKmsKeys().data;
  const standard = keys?.find((key) => key.is_default);
  return (
    <Autocomplete
      label="Named key"
      description={keys?.length === 0 && "The store has none. Add a key service on the page Integrations."}
      placeholder={standard ? `The default key, ${standard.name}` : "The default key"}
      autoCapitalize="none"
      data={namesOf(keys)}
      limit={OPTIONS_SHOWN}
      {...props}
    />
  );
}
