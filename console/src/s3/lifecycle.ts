// SPDX-License-Identifier: Apache-2.0

import { type Tag, tagElement, tagsIn } from "./tags";
import { child, copyOf, element, optional, text } from "./xml";

/** In the order in which transitions can move an object. */
export const STORAGE_CLASSES = [
  "STANDARD",
  "REDUCED_REDUNDANCY",
  "STANDARD_IA",
  "INTELLIGENT_TIERING",
  "ONEZONE_IA",
  "GLACIER_IR",
  "GLACIER",
  "DEEP_ARCHIVE",
];

export interface Transition {
  /** It moves earlier versions. */
  noncurrent: boolean;
  storageClass: string;
  days: string;
  date: string;
  kept: string;
}

/** What the console can edit of a rule. Numbers are decimal text, and empty if they are not set. */
export interface RuleFields {
  id: string;
  enabled: boolean;
  prefix: string;
  tags: Tag[];
  sizeAboveBytes: string;
  sizeBelowBytes: string;
  expireDays: string;
  expireDate: string;
  removeMarkers: boolean;
  noncurrentDays: string;
  noncurrentKept: string;
  abortDays: string;
  transitions: Transition[];
}

const KNOWN: Record<string, string[]> = {
  Rule: [
    "ID",
    "Status",
    "Prefix",
    "Filter",
    "Expiration",
    "NoncurrentVersionExpiration",
    "AbortIncompleteMultipartUpload",
    "Transition",
    "NoncurrentVersionTransition",
  ],
  Filter: ["And", "Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan"],
  Expiration: ["Days", "Date", "ExpiredObjectDeleteMarker"],
  NoncurrentVersionExpiration: ["NoncurrentDays", "NewerNoncurrentVersions"],
  AbortIncompleteMultipartUpload: ["DaysAfterInitiation"],
};

function conditionsOf(rule: Element | undefined): Element | undefined {
  return child(rule, "Filter", "And") ?? child(rule, "Filter");
}

function unknownIn(rule: Element | undefined, section: string): Element[] {
  const parent = section === "Rule" ? rule : section === "Filter" ? conditionsOf(rule) : child(rule, section);
  return [...(parent?.children ?? [])].filter((part) => !KNOWN[section]?.includes(part.localName));
}

/** The names of the elements that `RuleFields` does not cover. */
export function unknownElements(rule: Element | undefined): string[] {
  return Object.keys(KNOWN).flatMap((section) => unknownIn(rule, section).map((part) => part.localName));
}

/** Those of a new rule if `rule` is undefined. */
export function fieldsOf(rule: Element | undefined): RuleFields {
  const conditions = conditionsOf(rule);
  const value = (parent: Element | undefined, ...path: string[]) => text(parent, ...path).trim();
  return {
    id: value(rule, "ID"),
    enabled: value(rule, "Status") !== "Disabled",
    prefix: text(conditions, "Prefix") || text(rule, "Prefix"),
    tags: tagsIn(conditions),
    sizeAboveBytes: value(conditions, "ObjectSizeGreaterThan"),
    sizeBelowBytes: value(conditions, "ObjectSizeLessThan"),
    expireDays: value(rule, "Expiration", "Days"),
    expireDate: value(rule, "Expiration", "Date"),
    removeMarkers: value(rule, "Expiration", "ExpiredObjectDeleteMarker") === "true",
    noncurrentDays: value(rule, "NoncurrentVersionExpiration", "NoncurrentDays"),
    noncurrentKept: value(rule, "NoncurrentVersionExpiration", "NewerNoncurrentVersions"),
    abortDays: value(rule, "AbortIncompleteMultipartUpload", "DaysAfterInitiation"),
    transitions: [...(rule?.children ?? [])]
      .filter((part) => part.localName.endsWith("Transition"))
      .map((part) => ({
        noncurrent: part.localName !== "Transition",
        storageClass: value(part, "StorageClass"),
        days: value(part, "Days") || value(part, "NoncurrentDays"),
        date: value(part, "Date"),
        kept: value(part, "NewerNoncurrentVersions"),
      })),
  };
}

function transitionElement({ noncurrent, storageClass, days, date, kept }: Transition): Element {
  return element(
    noncurrent ? "NoncurrentVersionTransition" : "Transition",
    optional(noncurrent ? "NoncurrentDays" : "Days", days),
    optional("Date", date),
    optional("NewerNoncurrentVersions", kept),
    element("StorageClass", storageClass),
  );
}

/** A rule with these fields, and with all unknown elements of `original`. */
export function ruleOf(fields: RuleFields, original?: Element): Element {
  const content = (name: string, known: (Element | undefined)[]) => [
    ...known.filter((part) => part !== undefined),
    ...unknownIn(original, name).map(copyOf),
  ];
  const action = (name: string, ...known: (Element | undefined)[]) => {
    const parts = content(name, known);
    return parts.length > 0 ? element(name, ...parts) : undefined;
  };
  const conditions = content("Filter", [
    optional("Prefix", fields.prefix),
    ...fields.tags.map(tagElement),
    optional("ObjectSizeGreaterThan", fields.sizeAboveBytes),
    optional("ObjectSizeLessThan", fields.sizeBelowBytes),
  ]);
  const parts = content("Rule", [
    optional("ID", fields.id),
    element("Status", fields.enabled ? "Enabled" : "Disabled"),
    element("Filter", conditions.length > 1 ? element("And", ...conditions) : conditions[0]),
    action(
      "Expiration",
      optional("Days", fields.expireDays),
      optional("Date", fields.expireDate),
      optional("ExpiredObjectDeleteMarker", fields.removeMarkers ? "true" : ""),
    ),
    action(
      "NoncurrentVersionExpiration",
      optional("NoncurrentDays", fields.noncurrentDays),
      optional("NewerNoncurrentVersions", fields.noncurrentKept),
    ),
    action("AbortIncompleteMultipartUpload", optional("DaysAfterInitiation", fields.abortDays)),
    ...fields.transitions.map(transitionElement),
  ]);
  return element("Rule", ...parts);
}
