// SPDX-License-Identifier: Apache-2.0

import type { View } from "../api/admin_types";
import { type Edited, readSetting, readXmlSetting, request, requestXml, type Stated, saveSetting } from "./request";
import { child, children, element, text } from "./xml";

export interface Bucket {
  name: string;
  createdMs: number;
  /** If this is a read-only view, the bucket that it shows. */
  viewOf?: string;
}

/** An earlier state of a bucket: at a time, or in a snapshot. */
export type Moment = Pick<View, "bucket" | "at_unix_ms" | "snapshot">;

export type Versioning = "Off" | "Enabled" | "Suspended";

export async function listBuckets(): Promise<Bucket[]> {
  const root = await requestXml("GET", {});
  return children(child(root, "Buckets"), "Bucket").map((bucket) => ({
    name: text(bucket, "Name"),
    createdMs: Date.parse(text(bucket, "CreationDate")),
    viewOf: text(bucket, "BallastViewOf") || undefined,
  }));
}

/** What `name` shows if it is a view, and its parent if it is a fork. */
export async function getOrigin(name: string): Promise<{ moment?: Moment; parent?: string }> {
  const { headers } = await request("HEAD", { bucket: name });
  const [bucket, time, snapshot] = ["of", "at-ms", "snapshot"].map((part) => headers.get(`x-amz-ballast-view-${part}`));
  if (!bucket) return { parent: headers.get("x-tigris-fork-source-bucket") ?? undefined };
  return { moment: snapshot ? { bucket, snapshot } : { bucket, at_unix_ms: Number(time) } };
}

export async function createBucket(bucket: string, objectLock: boolean): Promise<void> {
  await request("PUT", { bucket }, { headers: objectLock ? { "x-amz-bucket-object-lock-enabled": "true" } : {} });
}

export async function deleteBucket(bucket: string): Promise<void> {
  await request("DELETE", { bucket });
}

export async function getVersioning(bucket: string): Promise<Stated & { status: Versioning }> {
  const { root, state } = await readXmlSetting({ bucket }, "versioning");
  return { status: (text(root, "Status") || "Off") as Versioning, state };
}

export function putVersioning(bucket: string, edited: Edited, status: Exclude<Versioning, "Off">): Promise<void> {
  const body = element("VersioningConfiguration", element("Status", status));
  return saveSetting({ bucket }, "versioning", edited, { body });
}

const SCOPE_HEADER = "x-amz-ballast-policy-scope";

export interface StoredPolicy extends Stated {
  /** Empty if the bucket has none. */
  policy: string;
  /** One that came from MinIO can be for anonymous requests only. */
  anonymousOnly: boolean;
}

export async function getBucketPolicy(bucket: string): Promise<StoredPolicy> {
  const { response, state } = await readSetting({ bucket }, "policy", "NoSuchBucketPolicy");
  const anonymousOnly = response?.headers.get(SCOPE_HEADER) === "anonymous";
  return { policy: (await response?.text()) ?? "", anonymousOnly, state };
}

/** An empty policy removes it. Unless `keepScope`, it applies to all requests. */
export function putBucketPolicy(bucket: string, edited: Stated, policy: string, keepScope: boolean): Promise<void> {
  const headers = keepScope ? undefined : { [SCOPE_HEADER]: "all" };
  return saveSetting({ bucket }, "policy", edited, policy ? { headers, body: policy } : {});
}
