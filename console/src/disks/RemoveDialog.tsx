// SPDX-License-Identifier: Apache-2.0

import { Button, Checkbox, Group, Modal, Stack, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { ApiError, callAdmin, collectAdmin } from "../api";
import { useClusterChange } from "../cluster/queries";
import { ErrorAlert } from "../ui";

export interface Removal {
  kind: "disk" | "machine";
  id: string;
  name: string;
}

const kinds = {
  disk: {
    remove: (id: string, force: boolean) => collectAdmin("RemoveServers", { servers: [id], force }),
    text: "The store stops using this disk and rebuilds what is left on it from the others. It refuses if that would lose data.",
    done: "was removed",
  },
  machine: {
    remove: (node: string, force: boolean) => callAdmin("RemoveNode", { node, force }),
    text: "Its data and votes move to the other machines, and it is then locked out. This cannot be undone.",
    done: "is leaving the cluster",
  },
};

function refusesForLoss(error: unknown): boolean {
  return error instanceof ApiError && error.message.includes("--force to accept");
}

/** Offers to force a removal only after the store has refused it because data would be lost. */
export function RemoveDialog({ removal, onClose }: { removal: Removal; onClose: () => void }) {
  const { remove, text, done } = kinds[removal.kind];
  const [force, setForce] = useState(false);
  const change = useClusterChange<unknown>(() => remove(removal.id, force));
  const onSuccess = () => {
    notifications.show({ message: `${removal.name} ${done}.` });
    onClose();
  };
  return (
    <Modal opened onClose={onClose} title={`Remove ${removal.name}?`}>
      <Stack gap="sm">
        <Text size="sm">{text}</Text>
        <ErrorAlert error={change.error} title="Not removed" />
        {(refusesForLoss(change.error) || force) && (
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
          <Button color="red" loading={change.isPending} onClick={() => change.mutate(undefined, { onSuccess })}>
            Remove {removal.kind}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
