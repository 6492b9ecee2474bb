// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Checkbox, Group, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { Form } from "../access/forms/Form";
import { ErrorAlert } from "../ui";
import { useIntegrationChange } from "./queries";

interface Props {
  name: string;
  effect: string;
  /** What the user must accept if the store refuses because it is in use. */
  loss: string;
  remove: (force: boolean) => Promise<unknown>;
  reword: (message: string) => string;
}

export function openRemove(props: Props) {
  modals.open({ title: `Remove ${props.name}?`, children: <RemoveDialog {...props} /> });
}

function RemoveDialog({ effect, loss, remove, reword }: Props) {
  const [use, setUse] = useState("");
  const removal = useIntegrationChange(async () => {
    try {
      await remove(use !== "");
      modals.closeAll();
    } catch (error) {
      if (use || !(error instanceof Error && error.message.includes("--force"))) throw error;
      setUse(error.message);
    }
  });
  return (
    <Form onSubmit={removal.mutate}>
      <Text size="sm">{effect}</Text>
      {use && (
        <Alert color="orange" title="It is in use" className="wrap">
          {reword(use)}
          <Checkbox mt="sm" required label={loss} />
        </Alert>
      )}
      <ErrorAlert error={removal.error && reword(removal.error.message)} />
      <Group justify="flex-end" gap="xs" mt="xs">
        <Button variant="default" onClick={() => modals.closeAll()}>
          Cancel
        </Button>
        <Button type="submit" color="red" loading={removal.isPending}>
          Remove
        </Button>
      </Group>
    </Form>
  );
}
