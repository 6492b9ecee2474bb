// SPDX-License-Identifier: Apache-2.0

import { Badge, Button, SimpleGrid, Stack } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { callAdmin, saveAdmin, useSession } from "../api";
import type { NamedPolicy } from "../api/admin_types";
import { confirm, ErrorAlert, notifyWarnings, Panel } from "../ui";
import { Loaded } from "./forms/Loaded";
import { NameList } from "./forms/NameList";
import { PolicyEditor } from "./PolicyEditor";
import { userExamples } from "./policyExamples";
import { ACCESS, namesOf, useAccessChange, useGroups, useUsers } from "./queries";

export function NamedPolicyView({ policy: { name, built_in } }: { policy: NamedPolicy }) {
  const admin = useSession().role === "admin";
  const stored = useQuery({
    queryKey: [ACCESS, "policy", "named", name],
    queryFn: () => callAdmin("GetNamedPolicy", { name }),
  });
  const store = async (edited: NamedPolicy, policy: string) =>
    notifyWarnings((await saveAdmin("PutNamedPolicy", edited.policy, { name, policy })).warnings);
  const remove = useAccessChange(() => callAdmin("RemoveNamedPolicy", { name }));
  const askToRemove = async () => {
    const message = `${name} must not be attached to a user or group.`;
    if (await confirm({ title: "Delete this policy?", message, action: "Delete" })) remove.mutate();
  };
  const aside = built_in ? (
    <Badge color="gray">Built in</Badge>
  ) : (
    admin && (
      <Button size="xs" variant="subtle" color="red" onClick={askToRemove}>
        Delete policy
      </Button>
    )
  );
  const holders = [
    { kind: "user", title: "Attached to users", query: useUsers() },
    { kind: "group", title: "Attached to groups", query: useGroups() },
  ];
  return (
    <Stack>
      <Panel title={`Policy ${name}`} aside={aside}>
        <ErrorAlert error={remove.error} />
        <PolicyEditor stored={stored} store={store} examples={userExamples} removable={false} fixed={built_in} />
      </Panel>
      <SimpleGrid cols={{ base: 1, md: 2 }} style={{ alignItems: "start" }}>
        {holders.map(({ kind, title, query }) => (
          <Panel key={kind} title={title}>
            <Loaded<{ name: string; policies: string[] }[]> query={query}>
              {(all) => (
                <NameList
                  names={namesOf(all.filter(({ policies }) => policies.includes(name)))}
                  plural={`${kind}s`}
                  candidates={namesOf(all)}
                  addLabel={`Attach to a ${kind}`}
                  removeLabel="Detach from"
                  change={(holder, included) =>
                    saveAdmin(
                      "AttachPolicies",
                      { names: all.find((one) => one.name === holder)?.policies },
                      { [kind]: holder, [included ? "attach" : "detach"]: [name] },
                    )
                  }
                />
              )}
            </Loaded>
          </Panel>
        ))}
      </SimpleGrid>
    </Stack>
  );
}
