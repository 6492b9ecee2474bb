// SPDX-License-Identifier: Apache-2.0

import { bypassHeaders } from "./lock";
import { request, requestXml } from "./request";
import { type ObjectRef, targetOf, urlOf } from "./target";

export interface ObjectInfo {
  sizeBytes: number;
  modifiedMs: number;
  contentType: string;
  etag: string;
  versionId?: string;
  encryption?: string;
  /** Absent for STANDARD. */
  storageClass?: string;
  /** When a lifecycle rule deletes the object. */
  expiresMs?: number;
  metadata: [name: string, value: string][];
}

const ENCRYPTION_HEADER = "x-amz-server-side-encryption";
const METADATA_PREFIX = "x-amz-meta-";

export async function headObject(object: ObjectRef): Promise<ObjectInfo> {
  const { headers } = await request("HEAD", object);
  const expiry = headers.get("x-amz-expiration")?.match(/expiry-date="([^"]+)"/)?.[1];
  return {
    sizeBytes: Number(headers.get("content-length")),
    modifiedMs: Date.parse(headers.get("last-modified") ?? ""),
    contentType: headers.get("x-ballast-content-type") ?? "",
    etag: headers.get("etag")?.replaceAll('"', "") ?? "",
    versionId: headers.get("x-amz-version-id") ?? undefined,
    encryption: headers.get(ENCRYPTION_HEADER) ?? undefined,
    storageClass: headers.get("x-amz-storage-class") ?? undefined,
    expiresMs: expiry ? Date.parse(expiry) : undefined,
    metadata: [...headers]
      .filter(([name]) => name.startsWith(METADATA_PREFIX))
      .map(([name, value]) => [name.slice(METADATA_PREFIX.length), decodeHeader(value)]),
  };
}

// Browsers decode headers as Latin-1, and S3 clients send UTF-8.
function decodeHeader(value: string): string {
  return new TextDecoder().decode(Uint8Array.from(value, (character) => character.charCodeAt(0)));
}

/** The first `bytes` of an object that is not empty. */
export async function readStart(object: ObjectRef, bytes: number): Promise<Uint8Array> {
  const response = await request("GET", object, { headers: { Range: `bytes=0-${bytes - 1}` } });
  return new Uint8Array(await response.arrayBuffer());
}

/** For an image or media element. S3 ignores the ETag; it keeps the browser from showing replaced content. */
export function inlineUrl(object: ObjectRef, etag: string, type: string): string {
  return `${urlOf(object, { etag, "response-content-type": type })}&inline=1`;
}

/** The browser streams the object to a file. It would not say why that fails, so HEAD checks first. */
export async function downloadObject(object: ObjectRef): Promise<void> {
  await request("HEAD", object);
  saveAs(urlOf(object), object.key.slice(object.key.lastIndexOf("/") + 1));
}

export function saveAs(url: string, name: string) {
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  link.click();
}

/** An empty object keeps a directory that has no other. */
export async function createDirectory(directory: ObjectRef): Promise<void> {
  await request("PUT", directory, { headers: { "If-None-Match": "*" } });
}

/** The headers that make a copy of `source` as it is stored. It gets no encryption or class unless it asks for them. */
export function copyHeaders(source: ObjectRef, stored: Headers): Record<string, string> {
  const kept = [...stored].filter(([name]) => name.startsWith(ENCRYPTION_HEADER) || name === "x-amz-storage-class");
  return { "x-amz-copy-source": targetOf(source), ...Object.fromEntries(kept) };
}

export async function deleteObject(object: ObjectRef, bypassGovernance = false): Promise<void> {
  await request("DELETE", object, { headers: bypassHeaders(bypassGovernance) });
}

/** Copies a version to its own key with its ACL, so no version is lost while versioning is enabled. */
export async function restoreVersion(version: ObjectRef): Promise<void> {
  const { bucket, key } = version;
  const stored = await request("HEAD", version);
  const headers = { ...copyHeaders(version, stored.headers), "x-amz-ballast-keep-acl": "true" };
  await requestXml("PUT", { bucket, key }, { headers });
}
