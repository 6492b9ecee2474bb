// SPDX-License-Identifier: Apache-2.0

// Reads and writes S3's XML documents.

const NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";

// Responses can repeat a key that XML 1.0 cannot represent, which would fail the whole document.
const UNREPRESENTABLE = /&#0*(?:[0-8]|1[124-9]|2\d|3[01]);|[\ufffe\uffff]/g;

const factory = document.implementation.createDocument(null, null);

/** The root element, or undefined if `source` is not XML. */
export function parseXml(source: string): Element | undefined {
  const parsed = new DOMParser().parseFromString(source.replace(UNREPRESENTABLE, "\ufffd"), "text/xml");
  return parsed.querySelector("parsererror") ? undefined : parsed.documentElement;
}

/** Control characters become references, because a parser turns a literal CR into LF. */
export function serializeXml(root: Element): string {
  return new XMLSerializer().serializeToString(root).replace(/\p{Cc}/gu, (control) => `&#${control.charCodeAt(0)};`);
}

export function children(parent: Element | undefined, name: string): Element[] {
  return [...(parent?.children ?? [])].filter((element) => element.localName === name);
}

export function child(parent: Element | undefined, ...path: string[]): Element | undefined {
  return path.reduce((element, name) => children(element, name)[0], parent);
}

/** The text of the element at `path`; empty if there is none. */
export function text(parent: Element | undefined, ...path: string[]): string {
  return child(parent, ...path)?.textContent ?? "";
}

export function element(name: string, ...content: (Element | string | undefined)[]): Element {
  const created = factory.createElementNS(NAMESPACE, name);
  created.append(...content.filter((part) => part !== undefined));
  return created;
}

/** An element with this text, or none if the text is empty. */
export function optional(name: string, value: string | undefined): Element | undefined {
  return value ? element(name, value) : undefined;
}

/** A copy in S3's namespace. The server returns a setting as a client sent it, which may be without one. */
export function copyOf(original: Element): Element {
  const parts = [...original.children].map(copyOf);
  return parts.length > 0 ? element(original.localName, ...parts) : element(original.localName, text(original));
}

export function texts(parent: Element | undefined, name: string): string[] {
  return children(parent, name).map((one) => text(one).trim());
}

/** Replaces all children of this name. */
export function setTexts(parent: Element, name: string, values: string[]) {
  for (const old of children(parent, name)) old.remove();
  parent.append(...values.map((value) => element(name, value)));
}

/** Edits a child, which is created if it is absent, and removed if it ends without elements. */
export function editChild(parent: Element, name: string, edit: (part: Element) => void) {
  const part = child(parent, name) ?? parent.appendChild(element(name));
  edit(part);
  if (part.childElementCount === 0) part.remove();
}

/** Sets the text at a path such as "Rule/Name". Empty text removes the element. */
export function setText(parent: Element, path: string, value: string) {
  const [name = "", ...rest] = path.split("/");
  if (rest.length > 0) editChild(parent, name, (part) => setText(part, rest.join("/"), value));
  else setTexts(parent, name, value ? [value] : []);
}
