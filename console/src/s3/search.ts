// SPDX-License-Identifier: Apache-2.0

import { retrying } from "./error";
import { findRow, listPage, type Row } from "./listing";
import { Slots } from "./slots";
import type { Query } from "./target";

/** Lower case alone is not enough: it has two forms of “Σ”, and keeps “ß” apart from “SS”. */
function folded(text: string): string {
  return text.toLowerCase().toUpperCase().normalize();
}

/**
 * Finds the objects and directories below `directory` whose name contains `text`, in any letter case. A text with a
 * slash is compared with the path instead. S3 has no index of names, so this reads the whole listing, a page at a time.
 */
export class NameSearch {
  /** In the order of their keys. */
  rows: Row[] = [];
  /** The number of objects that have been compared. */
  scanned = 0;
  done = false;
  private after?: Query;
  private lastKey = "";
  private readonly text: string;

  constructor(
    private readonly bucket: string,
    private readonly directory: string,
    text: string,
  ) {
    this.text = folded(text);
  }

  /** Searches the next page. A failure or an abort changes nothing. */
  async advance(signal: AbortSignal): Promise<void> {
    const { bucket, directory, text, after } = this;
    const keys: string[] = [];
    let previous = this.lastKey;
    let scanned = 0;
    const keep = (key: string) => {
      const before = previous;
      previous = key;
      scanned++;
      const path = key.slice(directory.length);
      if (!folded(path).includes(text)) return false;
      for (const { 0: name, index } of path.matchAll(/[^/]*\//g)) {
        const parent = directory + path.slice(0, index + name.length);
        if (!before.startsWith(parent) && folded(name).includes(text)) keys.push(parent);
      }
      const name = path.slice(path.lastIndexOf("/") + 1);
      const matches = name !== "" && (text.includes("/") || folded(name).includes(text));
      if (matches) keys.push(key);
      return matches;
    };
    const page = await retrying(() => listPage({ bucket, prefix: directory, limit: 1000, after, signal, keep }));
    signal.throwIfAborted();
    const entries = new Map(page.entries.map((entry) => [entry.key, entry]));
    if (keys.length > 0) this.rows = [...this.rows, ...keys.map((key) => ({ key, entry: entries.get(key) }))];
    this.scanned += scanned;
    this.lastKey = previous;
    this.after = page.next;
    this.done = !page.next;
  }

  /** Updates what has been found, and drops what is gone, without searching again. */
  async recheck(signal: AbortSignal): Promise<void> {
    const slots = new Slots(3);
    const find = async ({ key }: Row) => {
      signal.throwIfAborted();
      return [key, await findRow(this.bucket, key)] as const;
    };
    const present = new Map(await Promise.all(this.rows.map((row) => slots.run(() => find(row)))));
    this.rows = this.rows.flatMap((row) => (present.has(row.key) ? (present.get(row.key) ?? []) : row));
  }
}
