// SPDX-License-Identifier: Apache-2.0

// Keys are in the query of a route, because the router would normalize and decode them in its path.

export interface Place {
  /** A directory, followed by the start of a name to search for. */
  prefix?: string;
  /** The key whose details are open. */
  object?: string;
  version?: string;
}

export function placeOf(query: URLSearchParams): Place {
  return {
    prefix: query.get("prefix") ?? "",
    object: query.get("object") || undefined,
    version: query.get("version") || undefined,
  };
}

export type BucketTab = "objects" | "deleted" | "settings";

export function tabPath(bucket: string, tab: BucketTab, place: Place = {}): string {
  const entries = Object.entries(place).flatMap(([name, value]) => (value ? [[name, String(value)]] : []));
  const query = new URLSearchParams(entries).toString();
  return `/buckets/${encodeURIComponent(bucket)}${tab === "objects" ? "" : `/${tab}`}${query && `?${query}`}`;
}

export function bucketPath(bucket: string, place: Place = {}): string {
  return tabPath(bucket, "objects", place);
}

/** Up to and including the last slash. */
export function directoryOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}
