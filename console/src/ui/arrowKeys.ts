// SPDX-License-Identifier: Apache-2.0

import type { KeyboardEvent } from "react";

/** The `onKeyDown` of a grid of buttons that is one tab stop. The arrow keys, Home and End move the focus in it. */
export function moveFocusInGrid(event: KeyboardEvent<HTMLElement>) {
  const cells = [...event.currentTarget.querySelectorAll("button")];
  const columns = cells.filter((cell) => cell.offsetTop === cells[0]?.offsetTop).length;
  const index = cells.indexOf(event.target as HTMLButtonElement);
  const targets: Record<string, number> = {
    ArrowLeft: index - 1,
    ArrowRight: index + 1,
    ArrowUp: index - columns,
    ArrowDown: index + columns,
    Home: 0,
    End: cells.length - 1,
  };
  const target = targets[event.key];
  if (target === undefined) return;
  event.preventDefault();
  cells[target]?.focus();
}
