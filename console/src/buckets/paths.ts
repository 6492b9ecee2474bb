// SPDX-License-Identifier: Apache-2.0

// Keys are in the query of a route, because the router would normalize and decode them in its path.

export interface Place {
  /** A directory, followed by the start of a name to search for. */
  prefix?: string;
  /** A part of the names to find in and below the directory. */
  search?: string;
  /** The number of the listing's page, and the token that it starts at. Both are absent for the first. */
  page?: string;
  after?: string;
  /** The key whose details are open. */
  object?: string;
  version?: string;
}

export function placeOf(query: URLSearchParams): Place {
  return {
    prefix: query.get("prefix") ?? "",
    search: query.get("search") || undefined,
    page: query.get("page") || undefined,
    after: query.get("after") || undefined,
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

/** The last part of an object's key, or of a directory's with its slash. */
export function nameOf(key: string): string {
  return key.slice(directoryOf(key.slice(0, -1)).length);
}

/** The directory that a user means by this text: with the final slash, and empty for the top. */
export function typedDirectory(text: string): string {
  // One that is complete may come from a listing, where spaces count.
  const path = text.endsWith("/") ? text : text.trim().replace(/\/?$/, "/");
  return path.replace(/^\/+/, "");
}
