// SPDX-License-Identifier: Apache-2.0

import { Alert, Checkbox, NativeSelect, TextInput } from "@mantine/core";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { copyOf, element, setText, text } from "../../s3/xml";
import { useChange } from "../queries";
import { type RuleFormProps, RulePanel } from "./RulePanel";
import { useDraft } from "./useSetting";

const ANYONE = "http://acs.amazonaws.com/groups/global/AllUsers";
const GROUPS: Record<string, string> = {
  "": "One user",
  "http://acs.amazonaws.com/groups/global/AuthenticatedUsers": "All users of this store",
  [ANYONE]: "Anyone, without a key",
};
const PERMISSIONS: Record<string, string> = {
  READ: "Read",
  WRITE: "Upload and delete",
  READ_ACP: "Read the ACL",
  WRITE_ACP: "Change the ACL",
  FULL_CONTROL: "Full control",
};

function describe(grant: Element) {
  const [group, permission] = [text(grant, "Grantee", "URI"), text(grant, "Permission")];
  return {
    name: text(grant, "Grantee", "ID") || (GROUPS[group] ?? group),
    effect: PERMISSIONS[permission] ?? permission,
  };
}

export function Acl({ bucket }: { bucket: string }) {
  return (
    <RulePanel
      bucket={bucket}
      title="Access control list"
      setting="acl"
      within="AccessControlList"
      element="Grant"
      noun="grant"
      empty="No grants."
      describe={describe}
      Form={GrantForm}
    />
  );
}

function optionsOf(labels: Record<string, string>, stored: string) {
  return [...new Set([...Object.keys(labels), stored])].map((value) => ({ value, label: labels[value] ?? value }));
}

function GrantForm({ original = element("Grant", element("Permission", "READ")), store }: RuleFormProps) {
  const draft = useDraft(original);
  const group = draft.get("Grantee/URI");
  const save = useChange(() => {
    const grant = copyOf(original);
    draft.applyTo(grant);
    if (group) setText(grant, "Grantee/ID", "");
    return store(grant);
  });
  return (
    <Form onSubmit={save.mutate}>
      <NativeSelect
        label="Grantee"
        data={optionsOf(GROUPS, text(original, "Grantee", "URI"))}
        {...draft.field("Grantee/URI")}
      />
      {!group && <TextInput label="User name" required data-autofocus {...draft.field("Grantee/ID")} />}
      <NativeSelect
        label="Permission"
        data={optionsOf(PERMISSIONS, text(original, "Permission"))}
        {...draft.field("Permission")}
      />
      {group === ANYONE && (
        <Alert color="orange" title="This makes the bucket public">
          <Checkbox required label="Grant it to everyone who can reach the store" />
        </Alert>
      )}
      <DialogButtons action="Save grant" mutation={save} />
    </Form>
  );
}
