// SPDX-License-Identifier: Apache-2.0

import { Badge, Group, Stack, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { DialogButtons } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { Paged } from "../access/forms/Paged";
import { callAdmin } from "../api";
import { ErrorAlert } from "../ui";
import { VAULT } from "./kinds";
import { useIntegrationChange, useKmsKeys } from "./queries";
import { Subheading } from "./Subheading";

/** The keys of SSE-KMS. A store without any has no default key, and so cannot create one. */
export function NamedKeys() {
  const { data: keys, error } = useKmsKeys();
  if (!keys?.length) return <ErrorAlert error={error} />;
  const create = () => modals.open({ title: "Create a named key", children: <CreateNamedKey /> });
  return (
    <>
      <Subheading title="Named keys" action="Create key" onClick={create} />
      <Paged items={keys} plural="keys" textsOf={({ name }) => [name]} pageSize={10}>
        {(shown) => (
          <Stack component="ul" aria-label="Named keys" className="wrap" gap={6} m={0} p={0}>
            {shown.map(({ name, is_default, source, master_key, problem }) => (
              <Group component="li" key={name} gap="2px 8px">
                <Text size="sm">{name}</Text>
                {is_default && <Badge color="gray">Default</Badge>}
                <Text size="xs" c={problem ? "var(--bad)" : "dimmed"}>
                  {problem.replace(`${VAULT}: `, "") ||
                    `protected by ${master_key} in ${source === "vault" ? "Vault" : "the key file"}`}
                </Text>
              </Group>
            ))}
          </Stack>
        )}
      </Paged>
    </>
  );
}

function CreateNamedKey() {
  const [name, setName] = useInputState("");
  const create = useIntegrationChange(async () => {
    await callAdmin("CreateKmsKey", { name: name.trim() }, { NAME: "Name" });
    modals.closeAll();
  });
  return (
    <Form onSubmit={create.mutate}>
      <TextInput
        label="Name"
        description="A key cannot be removed."
        required
        data-autofocus
        autoCapitalize="none"
        value={name}
        onChange={setName}
      />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}
