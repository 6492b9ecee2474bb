// SPDX-License-Identifier: Apache-2.0

import { Button, Group, TextInput } from "@mantine/core";
import { useState } from "react";
import { Form } from "../access/forms/Form";
import { callAdmin } from "../api";
import type { Disk } from "../cluster/disks";
import { useClusterChange } from "../cluster/queries";
import { ErrorAlert } from "../ui";

export function DiskLabel({ disk }: { disk: Disk }) {
  const [label, setLabel] = useState(disk.server.label);
  const save = useClusterChange(() => callAdmin("LabelServers", { servers: [disk.id], label: label.trim() }));
  return (
    <Form onSubmit={() => save.mutate()}>
      <Group gap="xs" align="end" wrap="nowrap">
        <TextInput
          label="Label"
          description="Storage classes select disks by it. Without one, the kernel's report applies."
          placeholder={disk.server.media}
          autoCapitalize="none"
          flex={1}
          value={label}
          onChange={({ target }) => setLabel(target.value)}
        />
        <Button type="submit" variant="default" disabled={label === disk.server.label} loading={save.isPending}>
          Save label
        </Button>
      </Group>
      <ErrorAlert error={save.error} />
    </Form>
  );
}
