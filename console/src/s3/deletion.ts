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

interface Target {
  key: string;
  versionId?: string;
  /** The object is deleted only if it still has the ETag and the time that these headers name. */
  unchanged?: Headers;
}

const BATCH_MAX = 1000;
export const CHANGED = "It was changed meanwhile.";

/** Makes one request. It takes no signal: the server would finish it anyway, and a count must include it. */
export async function deleteTargets(bucket: string, targets: Target[]): Promise<Refusal[]> {
  if (targets.length === 0) return [];
  const objects = targets.map(({ key, versionId, unchanged }) =>
    element(
      "Object",
      element("Key", key),
      optional("VersionId", versionId),
      unchanged && element("ETag", unchanged.get("etag") ?? ""),
      unchanged && element("LastModifiedTime", unchanged.get("last-modified") ?? ""),
    ),
  );
  const body = element("Delete", element("Quiet", "true"), ...objects);
  const root = await requestXml("POST", { bucket }, { query: { delete: "" }, body });
  return children(root, "Error").map((error) => ({
    key: text(error, "Key"),
    message:
      text(error, "Code") === "PreconditionFailed"
        ? CHANGED
        : describeError(text(error, "Code"), text(error, "Message")),
  }));
}

async function deleteBatch(bucket: string, targets: Target[], { signal, onBatch }: DeleteOptions): Promise<void> {
  signal.throwIfAborted();
  const refusals = await deleteTargets(bucket, targets);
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
