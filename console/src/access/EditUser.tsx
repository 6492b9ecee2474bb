// SPDX-License-Identifier: Apache-2.0

import { Alert, Checkbox, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { callAdmin } from "../api";
import type { User } from "../api/admin_types";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { isEdited, LimitFields, type LimitsDraft, parseLimits } from "./forms/LimitFields";
import { NamesField } from "./forms/NamesField";
import { isDirectoryUser, useAccessChange, useGroups, useNamedPolicies, without } from "./queries";

export function openEditUser(user: User) {
  modals.open({ title: `Edit the user ${user.name}`, size: "lg", children: <EditUser stored={user} /> });
}

function changed<T>(value: T, stored: T): T | undefined {
  return value === stored ? undefined : value;
}

function EditUser({ stored }: { stored: User }) {
  const { name } = stored;
  const provided = Boolean(stored.provider);
  const [displayName, setDisplayName] = useInputState(stored.display_name);
  const [policies, setPolicies] = useState(stored.policies);
  const [groups, setGroups] = useState(stored.groups);
  const [createsBuckets, setCreatesBuckets] = useInputState(stored.creates_buckets);
  const [managesKeys, setManagesKeys] = useInputState(stored.manages_keys);
  const [limits, setLimits] = useState<LimitsDraft>({});
  // Only differences are sent, so that what others have changed meanwhile stays.
  const save = useAccessChange(async () => {
    if (isEdited(limits)) await callAdmin("SetUserLimits", { name, limits: parseLimits(limits) });
    const settings = {
      display_name: changed(displayName, stored.display_name),
      create_buckets: changed(createsBuckets, stored.creates_buckets),
      manage_keys: changed(managesKeys, stored.manages_keys),
    };
    if (Object.values(settings).some((value) => value !== undefined))
      await callAdmin("UpdateUser", { name, ...settings }, { "--display-name": "Display name" });
    for (const group of without(groups, stored.groups))
      await callAdmin("PutUserGroup", { name: group, add_members: [name] });
    const attach = without(policies, stored.policies);
    const detach = without(stored.policies, policies);
    if (attach.length + detach.length > 0) await callAdmin("AttachPolicies", { user: name, attach, detach });
    for (const group of without(stored.groups, groups))
      await callAdmin("PutUserGroup", { name: group, remove_members: [name] });
    modals.closeAll();
  });
  return (
    <Form onSubmit={save.mutate}>
      {provided && (
        <Alert color="blue">
          {isDirectoryUser(stored)
            ? "This user is in the directory. Attach policies on the page Integrations."
            : `This user logs in at the provider ${stored.provider}. The provider sets the policies and groups at each login.`}
        </Alert>
      )}
      <TextInput label="Display name" data-autofocus value={displayName} onChange={setDisplayName} />
      <NamesField
        label="Policies"
        from={useNamedPolicies()}
        disabled={provided}
        value={policies}
        onChange={setPolicies}
      />
      <NamesField label="Groups" from={useGroups()} disabled={provided} value={groups} onChange={setGroups} />
      <Checkbox label="May create buckets" checked={createsBuckets} onChange={setCreatesBuckets} />
      <Checkbox label="May manage their own keys" checked={managesKeys} onChange={setManagesKeys} />
      <LimitFields stored={stored.limits} draft={limits} onChange={setLimits} />
      <DialogButtons action="Save" mutation={save} />
    </Form>
  );
}
