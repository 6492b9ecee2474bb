// SPDX-License-Identifier: Apache-2.0

import { unlessAbsent } from "./error";
import { request, requestXml } from "./request";
import type { Resource } from "./target";
import { child, children, element, text } from "./xml";

export interface Tag {
  key: string;
  value: string;
}

const query = { tagging: "" };

export function tagsIn(parent: Element | undefined): Tag[] {
  return children(parent, "Tag").map((tag) => ({ key: text(tag, "Key"), value: text(tag, "Value") }));
}

export function tagElement({ key, value }: Tag): Element {
  return element("Tag", element("Key", key), element("Value", value));
}

/** Of a bucket or an object. */
export async function getTags(resource: Resource): Promise<Tag[]> {
  return tagsIn(child(await unlessAbsent("NoSuchTagSet", requestXml("GET", resource, { query })), "TagSet"));
}

export async function putTags(resource: Resource, tags: Tag[]): Promise<void> {
  const body = element("Tagging", element("TagSet", ...tags.map(tagElement)));
  await (tags.length > 0 ? request("PUT", resource, { query, body }) : request("DELETE", resource, { query }));
}
