// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { notifications } from "@mantine/notifications";
import { useEffect, useState } from "react";
import { streamAdmin } from "../../api";
import type { Fork } from "../../api/admin_types";
import { ErrorAlert, formatBytes, formatCount } from "../../ui";
import { useChange } from "../queries";

/** Asks, copies and shows the progress. Closing the dialog stops it. */
export function openDetachFork(fork: Fork) {
  modals.open({ title: `Detach ${fork.name}`, closeOnClickOutside: false, children: <DetachFork fork={fork} /> });
}

function DetachFork({ fork: { name, parent } }: { fork: Fork }) {
  const [progress, setProgress] = useState("");
  const [closed] = useState(() => new AbortController());
  useEffect(() => () => closed.abort(), [closed]);
  const run = useChange(async () => {
    let copied = "";
    setProgress("Copying…");
    try {
      for await (const totals of streamAdmin("DetachFork", { bucket: name }, closed.signal)) {
        copied = `Copied ${formatCount(totals.copied_objects, "object")} (${formatBytes(totals.copied_bytes)})`;
        setProgress(copied);
      }
    } catch (error) {
      if (closed.signal.aborted) notifications.show({ message: "Stopped. Detach the fork again to continue." });
      setProgress(copied);
      throw error;
    }
    notifications.show({ title: `Detached ${name}`, message: copied });
    modals.closeAll();
  });
  return (
    <Stack gap="sm">
      <Text size="sm" className="wrap">
        This copies the objects that {name} inherits from {parent}, and makes it an ordinary bucket. The copies count as
        used space.
      </Text>
      <Text size="sm" c="dimmed">
        Closing this dialog stops the copying. You can continue it later.
      </Text>
      <ErrorAlert error={run.error} />
      <Group justify="flex-end" gap="xs">
        <Text size="sm" c="dimmed" mr="auto" role="status">
          {progress}
        </Text>
        <Button variant="default" data-autofocus onClick={() => modals.closeAll()}>
          {run.isPending ? "Stop" : "Cancel"}
        </Button>
        <Button loading={run.isPending} onClick={() => run.mutate()}>
          Detach
        </Button>
      </Group>
    </Stack>
  );
}
