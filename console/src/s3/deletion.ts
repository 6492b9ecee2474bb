// SPDX-License-Identifier: Apache-2.0

// Deletes many objects.
import { describeError } from "./error";
import { listPage, listVersionsOf, type Page } from "./listing";
import { requestXml } from "./request";
import type { Query } from "./target";
import { children, element, optional, text } from "./xml";

export interface Selection {
  keys: string[];
  /** Each stands for all keys that start with it. */
  prefixes: string[];
  /** With `allVersions`, skips the keys that have a current object. */
  onlyDeleted?: boolean;
}

export interface Refusal {
  key: string;
  message: string;
}

interface DeleteOptions {
  /** Remove every version and delete marker permanently. */
  allVersions: boolean;
  signal: AbortSignal;
  onBatch: (deleted: number, refusals: Refusal[]) => void;
}

type Target = { key: string; versionId?: string };

const BATCH_MAX = 1000;

async function deleteBatch(bucket: string, targets: Target[], { signal, onBatch }: DeleteOptions): Promise<void> {
  signal.throwIfAborted();
  if (targets.length === 0) return;
  const objects = targets.map(({ key, versionId }) =>
    element("Object", element("Key", key), optional("VersionId", versionId)),
  );
  const body = element("Delete", element("Quiet", "true"), ...objects);
  // Without the signal: the server would finish this batch anyway, and the count must include it.
  const root = await requestXml("POST", { bucket }, { query: { delete: "" }, body });
  const refusals = children(root, "Error").map((error) => ({
    key: text(error, "Key"),
    message: describeError(text(error, "Code"), text(error, "Message")),
  }));
  onBatch(targets.length - refusals.length, refusals);
}

/** Continues after objects that the server refuses to delete, and stops at a request that fails. */
export async function deleteSelection(bucket: string, selection: Selection, options: DeleteOptions): Promise<void> {
  const { allVersions, signal } = options;
  const listing = { bucket, limit: BATCH_MAX, signal };
  const deleteListed = async (list: (after?: Query) => Promise<Page>) => {
    let after: Query | undefined;
    do {
      const page = await list(after);
      if (selection.onlyDeleted && !after && !page.entries[0]?.isDeleteMarker) return;
      await deleteBatch(bucket, page.entries, options);
      after = page.next;
    } while (after);
  };
  if (allVersions) {
    for (const key of selection.keys) await deleteListed((after) => listVersionsOf(key, { ...listing, after }));
  } else {
    const targets = selection.keys.map((key) => ({ key }));
    await deleteBatch(bucket, targets, options);
  }
  for (const prefix of selection.prefixes) {
    await deleteListed((after) => listPage({ ...listing, prefix, versions: allVersions, after }));
  }
}
