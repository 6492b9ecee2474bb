// SPDX-License-Identifier: Apache-2.0

const units = Object.entries({ TiB: 2 ** 40, TB: 1e12, GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, KiB: 2 ** 10 });

/** The exact size, in the largest unit in which it has at most two decimals. */
export function sizeText(bytes: number): string {
  if (bytes === 0) return "";
  const exact = (size: number) => bytes >= size && Number((bytes / size).toFixed(2)) * size === bytes;
  const [unit, size] = units.find(([, size]) => exact(size)) ?? ["B", 1];
  return `${bytes / size} ${unit}`;
}

/** The inverse of `sizeText`; NaN if the text is not a size. */
export function parseSize(text: string): number {
  const [, number, unit = ""] = /^([\d.]+) *([a-z]*)$/.exec(text.toLowerCase()) ?? [];
  const known = [...units, ...Object.entries({ kB: 1e3, B: 1, "": 1 })];
  return Math.round(Number(number) * Number(known.find(([name]) => name.toLowerCase() === unit)?.[1]));
}
