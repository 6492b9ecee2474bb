// SPDX-License-Identifier: Apache-2.0

// The bucket settings that are XML documents. S3 stores only whole ones, so a change edits the stored document:
// what a form does not know stays.

import { readXmlSetting, type Stated, saveSetting } from "./request";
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

export interface StoredSetting extends Stated {
  bucket: string;
  setting: Setting;
  /** Empty if the bucket has no such setting. */
  root: Element;
  headers: Record<string, string>;
}

export async function getSetting(bucket: string, setting: Setting): Promise<StoredSetting> {
  const [name, absent] = DOCUMENTS[setting];
  const { root, headers = [], state } = await readXmlSetting({ bucket }, setting, absent);
  const stored = Object.fromEntries([...headers].filter(([header]) => STORED_HEADERS.includes(header)));
  return { bucket, setting, root: root ? copyOf(root) : element(name), headers: stored, state };
}

/** Removes the setting if `edit` leaves it empty. */
export async function editSetting(edited: StoredSetting, edit: (root: Element) => void): Promise<void> {
  const { bucket, setting, headers } = edited;
  const root = copyOf(edited.root);
  edit(root);
  const removes = root.childElementCount === 0 && DOCUMENTS[setting][1];
  await saveSetting({ bucket }, setting, edited, removes ? {} : { headers, body: root });
}

/** Adds a rule if `original` is undefined, and removes one if `replacement` is. */
export function replaceRule(parent: Element, original?: Element, replacement?: Element) {
  const added = replacement ? [replacement] : [];
  if (!original) return parent.append(...added);
  [...parent.children].find((rule) => rule.isEqualNode(original))?.replaceWith(...added);
}
