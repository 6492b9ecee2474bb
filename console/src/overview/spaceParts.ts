// SPDX-License-Identifier: Apache-2.0

import type { DiskUse, Space } from "../api/admin_types";

export interface Part {
  label: string;
  /** Negative for a deduction. */
  bytes: number;
  /** Its length in a bar, if that is not `bytes`. */
  weight?: number;
  color?: string;
  hint?: string;
  /** The page that lists it. */
  to?: string;
}

const color = (name: string) => `var(--mantine-color-${name})`;

type Sizes = Pick<Space, "object_bytes" | "noncurrent_bytes" | "undo_bytes" | "upload_bytes">;

export function sumOf(parts: Part[]): number {
  return parts.reduce((sum, part) => sum + part.bytes, 0);
}

/** What users have stored, in the store or in one bucket. */
export function dataParts(sizes: Sizes): Part[] {
  return [
    {
      label: "Current data",
      bytes: sizes.object_bytes,
      color: color("sea-6"),
      hint: "The latest version of each object",
    },
    {
      label: "Old versions",
      bytes: sizes.noncurrent_bytes,
      color: color("indigo-4"),
      hint: "Kept until they are deleted or a lifecycle rule expires them",
    },
    {
      label: "Kept for undo",
      bytes: sizes.undo_bytes,
      color: color("grape-3"),
      hint: "Deleted or replaced objects that can be restored",
      to: "/deleted",
    },
    {
      label: "Open uploads",
      bytes: sizes.upload_bytes,
      color: color("yellow-4"),
      hint: "Uploads that are neither completed nor aborted",
    },
  ];
}

/** They add up to `store_bytes`. In the bar, the deductions shorten all kinds of data alike. */
export function storeParts(space: Space, use: DiskUse): Part[] {
  const freeing = {
    label: "Being freed",
    bytes: use.freeing_bytes,
    color: color("pink-2"),
    hint: "Deleted data whose space has yet to return",
  };
  const quarantine = {
    label: "Quarantine",
    bytes: use.quarantined_bytes,
    color: color("orange-5"),
    hint: "Data that is not in the restored metadata, kept until it is purged",
  };
  const data = [...dataParts(space), freeing];
  const deductions = [
    { label: "Saved by compression", bytes: -use.compression_saved_bytes },
    { label: "On missing disks", bytes: -use.missing_bytes },
  ].filter((part) => part.bytes < 0);
  const share = 1 + sumOf(deductions) / (sumOf(data) || 1);
  return [
    ...data.map((part) => ({ ...part, weight: part.bytes * share })),
    {
      label: "Redundancy",
      bytes: use.redundancy_bytes,
      color: color("sea-3"),
      hint: "Further copies, parity and checksums",
    },
    {
      label: "Metadata",
      bytes: use.metadata_bytes,
      color: color("gray-6"),
      hint: "The index of objects, with its logs, reserved space and automatic backups",
    },
    ...(quarantine.bytes > 0 ? [quarantine] : []),
    ...deductions,
  ];
}

/** They add up to `total_bytes`. */
export function diskParts(use: DiskUse): Part[] {
  return [
    { label: "Ballast", bytes: use.store_bytes, color: color("sea-5") },
    {
      label: "Other files and reserved",
      bytes: use.other_bytes,
      color: color("gray-5"),
      hint: "Files of other programs, and what the file systems reserve",
    },
    { label: "Free", bytes: use.free_bytes, color: "var(--line)" },
  ];
}
