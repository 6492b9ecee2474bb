// SPDX-License-Identifier: Apache-2.0

const palette = ["sea-5", "indigo-4", "yellow-6", "pink-4", "lime-6", "cyan-3", "grape-4", "orange-4"];

/** Group 0 stands for no group. */
export function groupColor(group: number): string {
  return `var(--mantine-color-${palette[(group - 1) % palette.length] ?? "gray-4"})`;
}
