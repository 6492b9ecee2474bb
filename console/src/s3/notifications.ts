// SPDX-License-Identifier: Apache-2.0

import { request, requestXml } from "./request";
import { child, children, element, optional, text } from "./xml";

export interface EventRule {
  id: string;
  /** Of the target. */
  arn: string;
  events: string[];
  prefix: string;
  suffix: string;
}

const query = { notification: "" };

function ruleIn(stored: Element): EventRule {
  const filters = children(child(stored, "Filter", "S3Key"), "FilterRule");
  const filter = (name: string) => filters.find((one) => text(one, "Name").trim().toLowerCase() === name);
  return {
    id: text(stored, "Id").trim(),
    arn: text(stored, "Queue").trim(),
    events: children(stored, "Event").map((event) => text(event).trim()),
    prefix: text(filter("prefix"), "Value"),
    suffix: text(filter("suffix"), "Value"),
  };
}

function elementOf({ id, arn, events, prefix, suffix }: EventRule): Element {
  const filters = Object.entries({ prefix, suffix }).flatMap(([name, value]) =>
    value ? element("FilterRule", element("Name", name), element("Value", value)) : [],
  );
  return element(
    "QueueConfiguration",
    optional("Id", id),
    element("Queue", arn),
    ...events.map((event) => element("Event", event)),
    filters.length > 0 ? element("Filter", element("S3Key", ...filters)) : undefined,
  );
}

export async function getEventRules(bucket: string): Promise<EventRule[]> {
  return children(await requestXml("GET", { bucket }, { query }), "QueueConfiguration").map(ruleIn);
}

export function removeEventRules(bucket: string): Promise<unknown> {
  return request("PUT", { bucket }, { query, body: element("NotificationConfiguration") });
}

/** Adds a rule if `original` is undefined, and removes one if `replacement` is. Others' changes to other rules stay. */
export async function replaceEventRule(bucket: string, original?: EventRule, replacement?: EventRule): Promise<void> {
  const stored = (await getEventRules(bucket)).map(elementOf);
  const index = original ? stored.findIndex((rule) => rule.isEqualNode(elementOf(original))) : stored.length;
  if (index < 0) throw new Error("Someone else has changed this rule. Open it again.");
  const rules = stored.toSpliced(index, 1, ...(replacement ? [elementOf(replacement)] : []));
  await request("PUT", { bucket }, { query, body: element("NotificationConfiguration", ...rules) });
}
