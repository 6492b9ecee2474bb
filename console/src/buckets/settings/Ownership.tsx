// SPDX-License-Identifier: Apache-2.0

import { Button, NativeSelect, Text } from "@mantine/core";
import { openAssignBucket } from "../../access/AssignBucket";
import { Loaded } from "../../access/forms/Loaded";
import { STORE_ACCOUNT, useUsers } from "../../access/queries";
import { useSession } from "../../api";
import { Panel } from "../../ui";
import { SettingForm } from "./SettingForm";
import { useSetting, useSettingChange, useSettingDraft } from "./useSetting";

const OWNERSHIPS = [
  { value: "", label: "Not set" },
  { value: "ObjectWriter", label: "Its writer" },
  { value: "BucketOwnerPreferred", label: "The bucket's owner, if given full control" },
  { value: "BucketOwnerEnforced", label: "The bucket's owner; ACLs are disabled" },
];

export function ObjectOwnership({ bucket }: { bucket: string }) {
  const stored = useSetting(bucket, "ownershipControls");
  const draft = useSettingDraft(stored.data);
  const save = useSettingChange(draft.base);
  return (
    <SettingForm
      title="Object ownership"
      stored={stored}
      label="Save ownership"
      changed={draft.changed}
      mutation={save}
      onDiscard={draft.discard}
      onSubmit={() => save.mutate(draft.applyTo, { onSuccess: draft.discard })}
    >
      <NativeSelect label="An object belongs to" data={OWNERSHIPS} {...draft.field("Rule/ObjectOwnership")} />
    </SettingForm>
  );
}

export function Owner({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const users = useUsers();
  const owner = users.data?.find((user) => user.buckets.includes(bucket))?.name;
  const change = (
    <Button size="xs" variant="default" onClick={() => openAssignBucket(owner ?? STORE_ACCOUNT, bucket)}>
      Change owner
    </Button>
  );
  return (
    <Panel title="Owner" aside={admin && users.data && change}>
      <Loaded query={users}>
        {() => (
          <Text size="sm" className="wrap">
            {owner ?? "The store's own account"}
          </Text>
        )}
      </Loaded>
    </Panel>
  );
}
