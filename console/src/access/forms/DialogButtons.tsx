// SPDX-License-Identifier: Apache-2.0

import { Button, Group } from "@mantine/core";
import { modals } from "@mantine/modals";
import { ErrorAlert } from "../../ui";

interface Props {
  /** The label of the submit button. */
  action: string;
  mutation: { isPending: boolean; error: unknown };
}

export const REOPEN = "Cancel, and open it again to edit its present state.";

/** The end of a form in a dialog: the error of its last submission, and its buttons. */
export function DialogButtons({ action, mutation }: Props) {
  return (
    <>
      <ErrorAlert error={mutation.error} ifStale={REOPEN} />
      <Group justify="flex-end" gap="xs" mt="xs">
        <Button variant="default" onClick={() => modals.closeAll()}>
          Cancel
        </Button>
        <Button type="submit" loading={mutation.isPending}>
          {action}
        </Button>
      </Group>
    </>
  );
}
