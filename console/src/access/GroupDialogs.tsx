// SPDX-License-Identifier: Apache-2.0

import { TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { isStale, saveAdmin } from "../api";
import type { UserGroup } from "../api/admin_types";
import { DialogButtons } from "./forms/DialogButtons";
import { Form } from "./forms/Form";
import { Loaded } from "./forms/Loaded";
import { NameList } from "./forms/NameList";
import { NamesField } from "./forms/NamesField";
import { namesOf, useAccessChange, useGroups, useNamedPolicies, useUsers, without } from "./queries";

export function openCreateGroup() {
  modals.open({ title: "Create a group", children: <GroupForm /> });
}

export function openGroupPolicies(group: UserGroup) {
  modals.open({ title: `Policies of ${group.name}`, children: <GroupForm stored={group} /> });
}

export function openGroupMembers({ name }: UserGroup) {
  modals.open({ title: `Members of ${name}`, children: <GroupMembers name={name} /> });
}

function GroupForm({ stored }: { stored?: UserGroup }) {
  const attached = stored?.policies ?? [];
  const [name, setName] = useInputState("");
  const [policies, setPolicies] = useState(attached);
  const save = useAccessChange(async () => {
    const group = stored?.name ?? name.trim();
    if (!stored) {
      await saveAdmin("PutUserGroup", {}, { name: group, create: true }, { NAME: "Group name" }).catch((error) => {
        throw isStale(error) ? new Error(`The group ${group} exists already.`) : error;
      });
    }
    const attach = without(policies, attached);
    const detach = without(attached, policies);
    if (attach.length + detach.length > 0)
      await saveAdmin("AttachPolicies", { names: attached }, { group, attach, detach });
  });
  return (
    <Form onSubmit={() => save.mutate(undefined, { onSuccess: () => modals.closeAll() })}>
      {!stored && (
        <TextInput label="Group name" required data-autofocus autoCapitalize="none" value={name} onChange={setName} />
      )}
      <NamesField
        label="Policies"
        description="They apply to every member."
        from={useNamedPolicies()}
        value={policies}
        onChange={setPolicies}
      />
      <DialogButtons action={stored ? "Save" : "Create"} mutation={save} />
    </Form>
  );
}

function GroupMembers({ name }: { name: string }) {
  const users = namesOf(useUsers().data);
  return (
    <Loaded query={useGroups()}>
      {(groups) => {
        const group = groups.find((one) => one.name === name);
        return (
          <NameList
            names={group?.members ?? []}
            plural="members"
            candidates={users}
            addLabel="Add a member"
            removeLabel="Remove"
            change={(user, included) =>
              saveAdmin("PutUserGroup", group ?? {}, { name, [included ? "add_members" : "remove_members"]: [user] })
            }
          />
        );
      }}
    </Loaded>
  );
}
