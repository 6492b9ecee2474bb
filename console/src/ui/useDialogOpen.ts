// SPDX-License-Identifier: Apache-2.0

import { useModals } from "@mantine/modals";
import { useDeferredValue } from "react";

/**
 * Whether a dialog covers a drawer: one of `modals`, or the caller's own. It stays true for the rest of the event that
 * closes the dialog, so that one Escape does not close the drawer too.
 */
export function useDialogOpen(ownDialog = false): boolean {
  const open = useModals().modals.length > 0 || ownDialog;
  return useDeferredValue(open) || open;
}
