// SPDX-License-Identifier: Apache-2.0

// Copies and moves objects. The store copies the data, in one request whatever its size.

import { CHANGED, deleteTargets, type Refusal } from "./deletion";
import { hasStatus, isInterruption, retrying } from "./error";
import { findRow, listPage } from "./listing";
import { copyHeaders } from "./objects";
import { request, requestXml } from "./request";
import { Slots } from "./slots";
import type { Query } from "./target";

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
// A move deletes so many sources with one request.
const BATCH_OBJECTS = 100;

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

/** False also for an access key that may not list it. */
async function exists(bucket: string, key: string): Promise<boolean> {
  const row = await findRow(bucket, key).catch((error) => (hasStatus(error, 403) ? undefined : Promise.reject(error)));
  return row !== undefined;
}

/** S3 allows an object and a directory of one name, but a file system does not, so their zip file cannot be extracted. */
export async function findNameClash({ toBucket, steps }: Transfer): Promise<string | undefined> {
  const slots = new Slots(REQUESTS_MAX);
  const clashes = ({ to }: Step) => slots.run(() => exists(toBucket, isDirectory(to) ? to.slice(0, -1) : `${to}/`));
  const to = steps[(await Promise.all(steps.map(clashes))).indexOf(true)]?.to;
  if (to === undefined) return undefined;
  const kind = isDirectory(to) ? "an object" : "a directory";
  return `The destination has ${kind} of this name: ${to.replace(/\/$/, "")}`;
}

/** The destinations that are existing directories. */
export async function findMerges({ toBucket, steps }: Transfer): Promise<string[]> {
  const found: string[] = [];
  for (const { to } of steps.filter(({ to }) => isDirectory(to))) {
    if (await exists(toBucket, to)) found.push(to);
  }
  return found;
}

/** The step of one object, with its headers if a listing had them. */
type Listed = Step & { headers?: Headers };

function* inBatches(steps: Step[]): Generator<Listed[]> {
  for (let start = 0; start < steps.length; start += BATCH_OBJECTS) yield steps.slice(start, start + BATCH_OBJECTS);
}

async function* batchesOf({ bucket, steps }: Transfer): AsyncGenerator<Listed[]> {
  yield* inBatches(steps.filter(({ from }) => !isDirectory(from)));
  for (const { from, to } of steps.filter(({ from }) => isDirectory(from))) {
    let after: Query | undefined;
    do {
      const page = await retrying(() =>
        listPage({ bucket, prefix: from, limit: BATCH_OBJECTS, withHeaders: true, after }),
      );
      yield page.entries.map(({ key, headers }) => ({ from: key, to: to + key.slice(from.length), headers }));
      after = page.next;
    } while (after);
  }
}

/** Returns the headers of what it has copied, or nothing if the destination exists and is not to be replaced. */
async function copyObject(
  { bucket, toBucket }: Transfer,
  step: Listed,
  replaces: boolean,
): Promise<Headers | undefined> {
  const source = { bucket, key: step.from };
  const head = async () => (await retrying(() => request("HEAD", source))).headers;
  const stored = step.headers ?? (await head());
  const etag = stored.get("etag") ?? "";
  const headers = {
    ...copyHeaders(source, stored),
    "x-amz-copy-source-if-match": etag,
    ...(!replaces && { "If-None-Match": "*" }),
  };
  try {
    await retrying(() => requestXml("PUT", { bucket: toBucket, key: step.to }, { headers }));
    return stored;
  } catch (error) {
    if (!hasStatus(error, 412)) throw error;
  }
  if (replaces || (await head()).get("etag") !== etag) throw new Error(CHANGED);
  // Directories merge, so their markers are no conflict.
  return isDirectory(step.from) && stored.get("content-length") === "0" ? stored : undefined;
}

interface Options {
  /** Only these objects are transferred, and they replace what is at their new keys. */
  replacing?: Step[];
  /** Objects that have been begun are finished. */
  signal: AbortSignal;
}

/** Adds each outcome to `progress`. Continues after an object that is refused, and fails if the server is gone. */
export async function runTransfer(transfer: Transfer, progress: Progress, { replacing, signal }: Options) {
  const { bucket, toBucket, steps, moves } = transfer;
  const objection = objectionTo(transfer);
  if (objection) throw new Error(objection);
  const isSelected = (key: string) =>
    steps.some(({ from }) => (isDirectory(from) ? key.startsWith(from) : key === from));
  const slots = new Slots(REQUESTS_MAX);
  const failures: unknown[] = [];
  const ended = () => signal.aborted || failures.length > 0 || progress.refusals.length >= REFUSALS_MAX;
  for await (const batch of replacing ? inBatches(replacing) : batchesOf(transfer)) {
    const copied: { key: string; unchanged: Headers }[] = [];
    const copy = async (step: Listed) => {
      const { from, to } = step;
      try {
        // It could replace an object that has not been copied yet.
        if (bucket === toBucket && isSelected(to)) throw new Error("Its new name is itself in the selection.");
        const unchanged = await copyObject(transfer, step, replacing !== undefined);
        if (!unchanged) progress.conflicts.push({ from, to });
        else if (moves) copied.push({ key: from, unchanged });
        else progress.done++;
      } catch (error) {
        if (isInterruption(error)) failures.push(error);
        else progress.refusals.push({ key: from, message: (error as Error).message });
      }
    };
    await Promise.all(batch.map((step) => slots.run(async () => ended() || copy(step))));
    const kept = await retrying(() => deleteTargets(bucket, copied)).catch((error) => {
      error.message = `Some objects were copied, but not deleted here. ${error.message}`;
      throw error;
    });
    progress.done += copied.length - kept.length;
    progress.refusals.push(
      ...kept.map(({ key, message }) => ({ key, message: `Copied, but not deleted. ${message}` })),
    );
    if (ended()) break;
  }
  if (failures.length > 0) throw failures[0];
}
