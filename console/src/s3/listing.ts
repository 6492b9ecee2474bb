// SPDX-License-Identifier: Apache-2.0

import { request, rootIn } from "./request";
import type { Query } from "./target";
import { child, children, text } from "./xml";

/** An object, a version or a delete marker. */
export interface Entry {
  key: string;
  sizeBytes: number;
  modifiedMs: number;
  /** Only in listings of versions. */
  versionId?: string;
  isLatest: boolean;
  isDeleteMarker: boolean;
  /** The ETag, size, time, class and encryption, as HEAD returns them. Only with `withHeaders`, and if the caller may read the object. */
  headers?: Headers;
}

/** A directory if it has no entry. */
export interface Row {
  key: string;
  entry?: Entry;
}

export interface Page {
  prefixes: string[];
  entries: Entry[];
  /** Absent on the last page. */
  next?: Query;
}

export interface ListOptions {
  bucket: string;
  prefix: string;
  delimiter?: string;
  /** List versions and delete markers, newest first for each key. */
  versions?: boolean;
  withHeaders?: boolean;
  limit: number;
  /** The `next` of the previous page. */
  after?: Query;
  signal?: AbortSignal;
  /** Sees the key of each current object in order, and decides whether the page has its entry. */
  keep?: (key: string) => boolean;
}

function nameOf(parent: Element, name: string): string {
  return decodeURIComponent(text(parent, name));
}

function headersOf(element: Element): Headers | undefined {
  const listed = child(element, "UserMetadata")?.children;
  if (!listed) return undefined;
  // The user's own values can have characters that Headers refuses.
  const own = [...listed].filter(({ localName }) => /^x-amz-(?!meta-|website-)/i.test(localName));
  return new Headers({
    ...Object.fromEntries(own.map((one) => [one.localName, text(one)])),
    etag: text(element, "ETag"),
    "content-length": text(element, "Size"),
    "last-modified": new Date(text(element, "LastModified")).toUTCString(),
  });
}

function entryOf(element: Element): Entry {
  return {
    key: nameOf(element, "Key"),
    sizeBytes: Number(text(element, "Size")),
    modifiedMs: Date.parse(text(element, "LastModified")),
    versionId: text(element, "VersionId") || undefined,
    isLatest: text(element, "IsLatest") !== "false",
    isDeleteMarker: element.localName === "DeleteMarker",
    headers: headersOf(element),
  };
}

function nextOf(root: Element, versions: boolean): Query | undefined {
  if (text(root, "IsTruncated") !== "true") return undefined;
  return versions
    ? { "key-marker": nameOf(root, "NextKeyMarker"), "version-id-marker": text(root, "NextVersionIdMarker") }
    : { "continuation-token": text(root, "NextContinuationToken") };
}

// Parsing takes far longer than this search. Keys are percent-encoded, so they have no markup.
function withoutDropped(xml: string, keep: (key: string) => boolean): string {
  return xml.replace(/<Contents><Key>([^<]*)<.*?<\/Contents>/g, (all, key) =>
    keep(decodeURIComponent(key)) ? all : "",
  );
}

/** Makes one request, however large the bucket is. */
export async function listPage(options: ListOptions): Promise<Page> {
  const { bucket, prefix, delimiter, versions = false, limit, after, signal, keep } = options;
  const kind = versions ? { versions: "" } : { "list-type": "2" };
  const query = {
    ...kind,
    prefix,
    delimiter,
    "max-keys": String(limit),
    "encoding-type": "url",
    metadata: options.withHeaders ? "true" : undefined,
    ...after,
  };
  const xml = await (await request("GET", { bucket }, { query, signal })).text();
  const root = rootIn(keep ? withoutDropped(xml, keep) : xml);
  return {
    prefixes: children(root, "CommonPrefixes").map((common) => nameOf(common, "Prefix")),
    entries: [...root.children]
      .filter((element) => ["Contents", "Version", "DeleteMarker"].includes(element.localName))
      .map(entryOf),
    next: nextOf(root, versions),
  };
}

/** The present state of the object `key`, or of the directory if it ends with a slash. Absent if there is none. */
export async function findRow(bucket: string, key: string): Promise<Row | undefined> {
  const [entry] = (await listPage({ bucket, prefix: key, limit: 1 })).entries;
  if (key.endsWith("/")) return entry && { key };
  return entry?.key === key ? { key, entry } : undefined;
}

/** A page of the versions of exactly `key`. They precede those of all longer keys with that prefix. */
export async function listVersionsOf(key: string, options: Omit<ListOptions, "prefix" | "versions">): Promise<Page> {
  const page = await listPage({ ...options, prefix: key, versions: true });
  const entries = page.entries.filter((entry) => entry.key === key);
  return { prefixes: [], entries, next: entries.length === page.entries.length ? page.next : undefined };
}

const SCANNED_PAGES_MAX = 5;

/** The current delete markers. S3 cannot select them, so a page may be short or empty without being the last. */
export async function listDeleteMarkers(options: Omit<ListOptions, "delimiter" | "versions">): Promise<Page> {
  const entries: Entry[] = [];
  let next = options.after;
  for (let scanned = 0; scanned < SCANNED_PAGES_MAX; scanned++) {
    const page = await listPage({ ...options, versions: true, limit: 1000, after: next });
    entries.push(...page.entries.filter((entry) => entry.isLatest && entry.isDeleteMarker));
    next = entries.splice(options.limit).length > 0 ? { "key-marker": entries.at(-1)?.key } : page.next;
    if (!next || entries.length === options.limit) break;
  }
  return { prefixes: [], entries, next };
}
