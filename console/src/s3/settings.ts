// SPDX-License-Identifier: Apache-2.0

// The bucket settings that are XML documents. S3 stores only whole ones, so a change edits the stored document:
// what a form does not know stays, and so does what others have changed since the page was loaded.

import { unlessAbsent } from "./error";
import { request, rootOf } from "./request";
import { copyOf, element } from "./xml";

/** By subresource: the root, and the error code for an absent document if it can be deleted. */
const DOCUMENTS = {
  acl: ["AccessControlPolicy", ""],
  cors: ["CORSConfiguration", "NoSuchCORSConfiguration"],
  encryption: ["ServerSideEncryptionConfiguration", "ServerSideEncryptionConfigurationNotFoundError"],
  lifecycle: ["LifecycleConfiguration", "NoSuchLifecycleConfiguration"],
  notification: ["NotificationConfiguration", ""],
  ownershipControls: ["OwnershipControls", "OwnershipControlsNotFoundError"],
  publicAccessBlock: ["PublicAccessBlockConfiguration", "NoSuchPublicAccessBlockConfiguration"],
  website: ["WebsiteConfiguration", "NoSuchWebsiteConfiguration"],
} as const;
const STORED_HEADERS = ["x-amz-transition-default-minimum-object-size"];

export type Setting = keyof typeof DOCUMENTS;

async function read(bucket: string, setting: Setting) {
  const [name, absent] = DOCUMENTS[setting];
  const reading = request("GET", { bucket }, { query: { [setting]: "" } });
  const response = await (absent ? unlessAbsent(absent, reading) : reading);
  if (!response) return { root: element(name) };
  const headers = [...response.headers].filter(([header]) => STORED_HEADERS.includes(header));
  return { root: copyOf(await rootOf(response)), headers: Object.fromEntries(headers) };
}

/** The root, which is empty if the bucket has no such setting. */
export async function getSetting(bucket: string, setting: Setting): Promise<Element> {
  return (await read(bucket, setting)).root;
}

/** Removes the setting if `edit` leaves it empty. */
export async function editSetting(bucket: string, setting: Setting, edit: (root: Element) => void): Promise<void> {
  const { root, headers } = await read(bucket, setting);
  edit(root);
  const query = { [setting]: "" };
  if (root.childElementCount === 0 && DOCUMENTS[setting][1]) await request("DELETE", { bucket }, { query });
  else await request("PUT", { bucket }, { query, headers, body: root });
}

/** Adds a rule if `original` is undefined, and removes one if `replacement` is. */
export function replaceRule(parent: Element, original?: Element, replacement?: Element) {
  const added = replacement ? [replacement] : [];
  if (!original) return parent.append(...added);
  const stored = [...parent.children].find((rule) => rule.isEqualNode(original));
  if (!stored) throw new Error("Someone else has changed this rule. Open it again.");
  stored.replaceWith(...added);
}
