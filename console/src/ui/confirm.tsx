// SPDX-License-Identifier: Apache-2.0

import { Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import type { ReactNode } from "react";

interface Question {
  title: string;
  message: ReactNode;
  /** The label of the confirming button, such as "Delete". */
  action: string;
  /** Whether the button is red. The default is true. */
  danger?: boolean;
}

/** Asks in a dialog. Resolves to false if the dialog is closed in any other way than by the `action` button. */
export function confirm({ title, message, action, danger = true }: Question): Promise<boolean> {
  return new Promise((resolve) => {
    modals.openConfirmModal({
      title,
      children: (
        <Text component="div" size="sm" style={{ overflowWrap: "anywhere" }}>
          {message}
        </Text>
      ),
      labels: { confirm: action, cancel: "Cancel" },
      confirmProps: { color: danger ? "red" : undefined },
      onConfirm: () => resolve(true),
      onClose: () => resolve(false),
    });
  });
}
