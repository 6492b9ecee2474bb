// SPDX-License-Identifier: Apache-2.0

import { Badge, Group, Menu, SegmentedControl, Table, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { DialogButtons } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { Loaded } from "../access/forms/Loaded";
import { NamesField } from "../access/forms/NamesField";
import { Paged } from "../access/forms/Paged";
import { RowMenu } from "../access/forms/RowMenu";
import { PolicyLinks } from "../access/PolicyLinks";
import { ACCESS, useAccessChange, useNamedPolicies, without } from "../access/queries";
import { callAdmin, isStale, NOTHING_EDITED, saveAdmin, useSession } from "../api";
import type { LdapMapping } from "../api/admin_types";
import { confirm, ErrorAlert } from "../ui";
import { asSentence } from "./kinds";
import { Subheading } from "./Subheading";

function subjectOf({ dn, group }: Pick<LdapMapping, "dn" | "group">) {
  return group ? { group: dn } : { user: dn };
}

function openMapping(stored?: LdapMapping) {
  modals.open({ title: stored ? "Edit the policies" : "Attach policies", children: <MappingForm stored={stored} /> });
}

export function DirectoryPolicies() {
  const admin = useSession().role === "admin";
  const mappings = useQuery({
    queryKey: [ACCESS, "directory policies"],
    queryFn: async () => (await callAdmin("ListLdapPolicies")).mappings,
  });
  const removal = useAccessChange((mapping: LdapMapping) =>
    saveAdmin("AttachLdapPolicies", { names: mapping.policies }, { ...subjectOf(mapping), detach: mapping.policies }),
  );
  const detach = async (mapping: LdapMapping) => {
    const message = `${mapping.dn} loses these rights, also in existing sessions and access keys.`;
    if (await confirm({ title: "Detach all policies?", message, action: "Detach" })) removal.mutate(mapping);
  };
  const row = (mapping: LdapMapping) => (
    <Table.Tr key={`${mapping.group} ${mapping.dn}`}>
      <Table.Td pl={0}>
        <Group gap="2px 8px">
          {mapping.dn}
          <Badge color="gray">{mapping.group ? "Group" : "User"}</Badge>
          <PolicyLinks names={mapping.policies} />
        </Group>
      </Table.Td>
      {admin && (
        <RowMenu name={mapping.dn}>
          <Menu.Item onClick={() => openMapping(mapping)}>Edit</Menu.Item>
          <Menu.Item color="red" onClick={() => detach(mapping)}>
            Detach all
          </Menu.Item>
        </RowMenu>
      )}
    </Table.Tr>
  );
  return (
    <>
      <Subheading title="Policies of users and groups" action="Attach policies" onClick={() => openMapping()} />
      <ErrorAlert error={removal.error} />
      <Loaded query={mappings}>
        {(all) => (
          <Paged items={all} plural="attached policies" textsOf={({ dn, policies }) => [dn, ...policies]} pageSize={10}>
            {(shown) => (
              <Table aria-label="Policies of users and groups" className="wrap">
                <Table.Tbody>{shown.map(row)}</Table.Tbody>
              </Table>
            )}
          </Paged>
        )}
      </Loaded>
    </>
  );
}

function MappingForm({ stored }: { stored?: LdapMapping }) {
  const attached = stored?.policies ?? [];
  const [group, setGroup] = useState(stored?.group ?? true);
  const [dn, setDn] = useInputState(stored?.dn ?? "");
  const [policies, setPolicies] = useState(attached);
  const save = useAccessChange(async () => {
    if (!stored && policies.length === 0) throw new Error("Select at least one policy.");
    const attach = without(policies, attached);
    const detach = without(attached, policies);
    if (attach.length + detach.length > 0)
      await saveAdmin("AttachLdapPolicies", stored ? { names: attached } : NOTHING_EDITED, {
        ...subjectOf(stored ?? { dn: dn.trim(), group }),
        attach,
        detach,
      });
  });
  const error = isStale(save.error) ? save.error : save.error && asSentence(save.error.message);
  return (
    <Form onSubmit={() => save.mutate(undefined, { onSuccess: () => modals.closeAll() })}>
      {!stored && (
        <SegmentedControl
          aria-label="Attach to"
          data={["Group", "User"]}
          value={group ? "Group" : "User"}
          onChange={(next) => setGroup(next === "Group")}
        />
      )}
      <TextInput
        label={group ? "Distinguished name" : "Login name or distinguished name"}
        placeholder={group ? "cn=staff,ou=groups,dc=example,dc=com" : "alice"}
        required
        readOnly={stored !== undefined}
        data-autofocus
        autoCapitalize="none"
        spellCheck={false}
        value={dn}
        onChange={setDn}
      />
      <NamesField label="Policies" from={useNamedPolicies()} value={policies} onChange={setPolicies} />
      <DialogButtons action={stored ? "Save" : "Attach"} mutation={{ isPending: save.isPending, error }} />
    </Form>
  );
}
