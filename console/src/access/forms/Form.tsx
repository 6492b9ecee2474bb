// SPDX-License-Identifier: Apache-2.0

import { Stack } from "@mantine/core";
import type { ReactNode } from "react";

/** A column of fields. Enter submits it, once the browser has validated them. */
export function Form({ onSubmit, children }: { onSubmit: () => void; children: ReactNode }) {
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit();
      }}
    >
      <Stack gap="sm">{children}</Stack>
    </form>
  );
}
