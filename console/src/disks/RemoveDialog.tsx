// SPDX-License-Identifier: Apache-2.0

import { Button, Checkbox, Group, Modal, Stack, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { useClusterChange } from "../cluster/queries";
import { ErrorAlert } from "../ui";

export interface Removal {
  kind: "disk" | "machine";
  id: string;
  name: string;
}

const kinds = {
  disk: {
    command: "servers remove",
    flags: {},
    text: "The store stops using this disk and rebuilds what is left on it from the others. It refuses if that would lose data.",
    done: "was removed",
  },
  machine: {
    command: "node remove",
    flags: { "no-wait": true },
    text: "Its data and votes move to the other machines, and it is then locked out. This cannot be undone.",
    done: "is leaving the cluster",
  },
};

/** Offers to force a removal only after the store has refused it and said why. */
export function RemoveDialog({ removal, onClose }: { removal: Removal; onClose: () => void }) {
  const { command, flags, text, done } = kinds[removal.kind];
  const change = useClusterChange();
  const [force, setForce] = useState(false);
  const onSuccess = () => {
    notifications.show({ message: `${removal.name} ${done}.` });
    onClose();
  };
  const remove = () =>
    change.mutate({ command, arguments: [removal.id], flags: force ? { ...flags, force } : flags }, { onSuccess });
  return (
    <Modal opened onClose={onClose} title={`Remove ${removal.name}?`}>
      <Stack gap="sm">
        <Text size="sm">{text}</Text>
        <ErrorAlert error={change.error} title="Not removed" />
        {(change.isError || force) && (
          <Checkbox
            color="red"
            label="Remove it even if data is lost"
            checked={force}
            onChange={() => setForce(!force)}
          />
        )}
        <Group justify="flex-end">
          <Button variant="default" onClick={onClose}>
            Cancel
          </Button>
          <Button color="red" loading={change.isPending} onClick={remove}>
            Remove {removal.kind}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
