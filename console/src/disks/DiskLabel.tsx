// SPDX-License-Identifier: Apache-2.0

import { Button, Group, TextInput } from "@mantine/core";
import { Form } from "../access/forms/Form";
import { saveAdmin } from "../api";
import type { Disk } from "../cluster/disks";
import { useClusterChange } from "../cluster/queries";
import { ErrorAlert, useEdit } from "../ui";

export function DiskLabel({ disk }: { disk: Disk }) {
  const { base, draft, setDraft, discard } = useEdit<string, string>(disk.server.label);
  const label = draft ?? base;
  const save = useClusterChange(() => saveAdmin("LabelServers", base, { servers: [disk.id], label: label.trim() }));
  return (
    <Form onSubmit={() => save.mutate(undefined, { onSuccess: discard })}>
      <Group gap="xs" align="end" wrap="nowrap">
        <TextInput
          label="Label"
          description="Storage classes select disks by it. Without one, the kernel's report applies."
          placeholder={disk.server.media}
          autoCapitalize="none"
          flex={1}
          value={label}
          onChange={({ target }) => setDraft(target.value)}
        />
        <Button type="submit" variant="default" disabled={label === base} loading={save.isPending}>
          Save label
        </Button>
      </Group>
      <ErrorAlert error={save.error} />
    </Form>
  );
}
