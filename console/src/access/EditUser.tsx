// SPDX-License-Identifier: Apache-2.0

import { Alert, Checkbox, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useRef, useState } from "react";
import { saveAdmin } from "../api";
import type { User } from "../api/admin_types";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { isEdited, LimitFields, type LimitsDraft, parseLimits } from "./forms/LimitFields";
import { NamesField } from "./forms/NamesField";
import { isDirectoryUser, useAccessChange, useGroups, useNamedPolicies, without } from "./queries";

export function openEditUser(user: User) {
  modals.open({ title: `Edit the user ${user.name}`, size: "lg", children: <EditUser stored={user} /> });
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
  const allGroups = useGroups();
  // It follows the steps that have succeeded, so that a save can be repeated after one has failed.
  const edited = useRef(stored);
  const setMember = async (group: string, joins: boolean) => {
    const read = allGroups.data?.find((one) => one.name === group) ?? {};
    await saveAdmin("PutUserGroup", read, { name: group, [joins ? "add_members" : "remove_members"]: [name] });
    const others = without(edited.current.groups, [group]);
    edited.current = { ...edited.current, groups: joins ? [...others, group].sort() : others };
  };
  const save = useAccessChange(async () => {
    const newLimits = isEdited(limits) && parseLimits(limits);
    const settings = { name, display_name: displayName, create_buckets: createsBuckets, manage_keys: managesKeys };
    // First and in any case, because it compares all of the user.
    edited.current = await saveAdmin("UpdateUser", edited.current, settings, { "--display-name": "Display name" });
    if (newLimits) edited.current = await saveAdmin("SetUserLimits", edited.current, { name, limits: newLimits });
    for (const group of without(groups, edited.current.groups)) await setMember(group, true);
    const names = edited.current.policies;
    const attachment = { user: name, attach: without(policies, names), detach: without(names, policies) };
    if (attachment.attach.length + attachment.detach.length > 0)
      edited.current = {
        ...edited.current,
        policies: (await saveAdmin("AttachPolicies", { names }, attachment)).policies,
      };
    for (const group of without(edited.current.groups, groups)) await setMember(group, false);
  });
  return (
    <Form onSubmit={() => save.mutate(undefined, { onSuccess: () => modals.closeAll() })}>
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
      <NamesField label="Groups" from={allGroups} disabled={provided} value={groups} onChange={setGroups} />
      <Checkbox label="May create buckets" checked={createsBuckets} onChange={setCreatesBuckets} />
      <Checkbox label="May manage their own keys" checked={managesKeys} onChange={setManagesKeys} />
      <LimitFields stored={stored.limits} draft={limits} onChange={setLimits} />
      <DialogButtons action="Save" mutation={save} />
    </Form>
  );
}
