// SPDX-License-Identifier: Apache-2.0

import { Button } from "@mantine/core";

interface Props {
  /** For screen readers, if the row does not name the object. */
  label?: string;
  disabled: boolean;
  run: () => void;
}

/** Ignores the second click of a double click, which would restore again, or hit the row that has moved here. */
export function RestoreButton({ label, disabled, run }: Props) {
  return (
    <Button
      size="compact-xs"
      variant="default"
      aria-label={label && `Restore ${label}`}
      disabled={disabled}
      onClick={(event) => event.detail < 2 && run()}
    >
      Restore
    </Button>
  );
}
