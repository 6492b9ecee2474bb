// SPDX-License-Identifier: Apache-2.0

// Copies and moves objects. The store copies the data, in one request whatever its size.

import type { Refusal } from "./deletion";
import { hasStatus, isInterruption, retrying } from "./error";
import { findRow, listPage } from "./listing";
import { copyHeaders } from "./objects";
import { request, requestXml } from "./request";
import type { ObjectRef, Query } from "./target";

/** A key and its new key. If they end with a slash, they stand for all keys that start with them. */
export interface Step {
  from: string;
  to: string;
}

export interface Transfer {
  bucket: string;
  toBucket: string;
  steps: Step[];
  /** Whether each source is deleted after its copy. */
  moves: boolean;
}

export interface Progress {
  done: number;
  /** Objects that were left alone, because their new key has an object. */
  conflicts: Step[];
  refusals: Refusal[];
}

// Browsers open six connections to a host.
const REQUESTS_MAX = 4;
// A missing right would otherwise be tried on every object.
export const REFUSALS_MAX = 100;
const CHANGED = "It was changed meanwhile, and stays here.";

const isDirectory = (key: string) => key.endsWith("/");

/** Why the transfer as a whole is refused, if it is. */
export function objectionTo({ bucket, toBucket, steps }: Transfer): string | undefined {
  const within = bucket === toBucket ? steps : [];
  if (within.some(({ from, to }) => from === to)) return "The source and the destination are the same.";
  if (within.some(({ from }) => isDirectory(from) && steps.some(({ to }) => to.startsWith(from))))
    return "A directory cannot be put into itself.";
  // In a bucket from MinIO, such a key can mean the one without the slash.
  if (steps.some(({ to }) => to.startsWith("/"))) return "The destination must not begin with a slash.";
  if (new Set(steps.map(({ to }) => to)).size < steps.length) return "Two of the selected items have the same name.";
  return undefined;
}

/** The destinations that are existing directories. A key that may not list the destination finds none. */
export async function findMerges({ toBucket, steps }: Transfer): Promise<string[]> {
  const found: string[] = [];
  for (const { to } of steps.filter(({ to }) => isDirectory(to))) {
    const row = await findRow(toBucket, to).catch((error) =>
      hasStatus(error, 403) ? undefined : Promise.reject(error),
    );
    if (row) found.push(to);
  }
  return found;
}

async function* objectsOf({ bucket, steps }: Transfer): AsyncGenerator<Step> {
  for (const { from, to } of steps) {
    if (!isDirectory(from)) {
      yield { from, to };
      continue;
    }
    let after: Query | undefined;
    do {
      const page = await retrying(() => listPage({ bucket, prefix: from, limit: 1000, after }));
      for (const { key } of page.entries) yield { from: key, to: to + key.slice(from.length) };
      after = page.next;
    } while (after);
  }
}

/** Whether the request met its conditions. */
function ifConditionsHold(send: () => Promise<unknown>): Promise<boolean> {
  return retrying(send).then(
    () => true,
    (error) => (hasStatus(error, 412) ? false : Promise.reject(error)),
  );
}

/** Returns false, without a change, if the destination exists and is not to be replaced. */
async function transferObject(source: ObjectRef, target: ObjectRef, moves: boolean, replaces: boolean) {
  const head = async () => (await retrying(() => request("HEAD", source))).headers;
  const stored = await head();
  const etag = stored.get("etag") ?? "";
  const headers = {
    ...copyHeaders(source, stored),
    "x-amz-copy-source-if-match": etag,
    ...(!replaces && { "If-None-Match": "*" }),
  };
  if (!(await ifConditionsHold(() => requestXml("PUT", target, { headers })))) {
    if (replaces || (await head()).get("etag") !== etag) throw new Error(CHANGED);
    // Directories merge, so their markers are no conflict.
    if (!isDirectory(source.key) || stored.get("content-length") !== "0") return false;
  }
  if (!moves) return true;
  // An object that is stored again with other metadata keeps its ETag.
  const unchanged = { "If-Match": etag, "x-amz-if-match-last-modified-time": stored.get("last-modified") ?? "" };
  const deleted = await ifConditionsHold(() => request("DELETE", source, { headers: unchanged })).catch((error) => {
    error.message = `It was copied, but not deleted here. ${error.message}`;
    throw error;
  });
  if (!deleted) throw new Error(`${CHANGED} The destination has its earlier state.`);
  return true;
}

interface Options {
  /** Only these objects are transferred, and they replace what is at their new keys. */
  replacing?: Step[];
  /** Objects that have been begun are finished. */
  signal: AbortSignal;
  onProgress: () => void;
}

/** Adds each outcome to `progress`. Continues after an object that is refused, and fails if the server is gone. */
export async function runTransfer(transfer: Transfer, progress: Progress, { replacing, signal, onProgress }: Options) {
  const { bucket, toBucket, steps, moves } = transfer;
  const objection = objectionTo(transfer);
  if (objection) throw new Error(objection);
  const objects = replacing?.values() ?? objectsOf(transfer);
  const isSelected = (key: string) =>
    steps.some(({ from }) => (isDirectory(from) ? key.startsWith(from) : key === from));
  const failures: unknown[] = [];
  const work = async () => {
    while (!signal.aborted && failures.length === 0 && progress.refusals.length < REFUSALS_MAX) {
      const { value: step } = await objects.next();
      if (!step) return;
      try {
        // It could replace an object that has not been copied yet.
        if (bucket === toBucket && isSelected(step.to)) throw new Error("Its new name is itself in the selection.");
        const [source, target] = [
          { bucket, key: step.from },
          { bucket: toBucket, key: step.to },
        ];
        if (await transferObject(source, target, moves, replacing !== undefined)) progress.done++;
        else progress.conflicts.push(step);
      } catch (error) {
        if (isInterruption(error)) throw error;
        progress.refusals.push({ key: step.from, message: (error as Error).message });
      }
      onProgress();
    }
  };
  await Promise.all(Array.from({ length: REQUESTS_MAX }, () => work().catch((error) => failures.push(error))));
  if (failures.length > 0) throw failures[0];
}
