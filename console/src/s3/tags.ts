// SPDX-License-Identifier: Apache-2.0

import { readXmlSetting, type Stated, saveSetting } from "./request";
import type { Resource } from "./target";
import { child, children, element, text } from "./xml";

export interface Tag {
  key: string;
  value: string;
}

export function tagsIn(parent: Element | undefined): Tag[] {
  return children(parent, "Tag").map((tag) => ({ key: text(tag, "Key"), value: text(tag, "Value") }));
}

export function tagElement({ key, value }: Tag): Element {
  return element("Tag", element("Key", key), element("Value", value));
}

/** Of a bucket or an object. */
export async function getTags(resource: Resource): Promise<Stated & { tags: Tag[] }> {
  const { root, state } = await readXmlSetting(resource, "tagging", "NoSuchTagSet");
  return { tags: tagsIn(child(root, "TagSet")), state };
}

export function putTags(resource: Resource, edited: Stated, tags: Tag[]): Promise<void> {
  const body = element("Tagging", element("TagSet", ...tags.map(tagElement)));
  return saveSetting(resource, "tagging", edited, tags.length > 0 ? { body } : {});
}
