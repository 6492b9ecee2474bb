// SPDX-License-Identifier: Apache-2.0

import { child, children, copyOf, editChild, element, setText, setTexts, text, texts } from "./xml";

export interface EventRule {
  /** Of the target. */
  arn: string;
  events: string[];
  prefix: string;
  suffix: string;
}

/** The same text for all forms of one target's ARN. */
export function targetOfArn(arn: string): string {
  const [, partition, , , id, last] = arn.split(":");
  return partition === "aws" ? `webhook:${last}` : `${last}:${id}`;
}

function filterIn(key: Element | undefined, name: string): Element | undefined {
  return children(key, "FilterRule").find((one) => text(one, "Name").trim().toLowerCase() === name);
}

export function eventRuleIn(stored: Element): EventRule {
  const filter = (name: string) => text(filterIn(child(stored, "Filter", "S3Key"), name), "Value");
  return {
    arn: text(stored, "Queue").trim(),
    events: texts(stored, "Event"),
    prefix: filter("prefix"),
    suffix: filter("suffix"),
  };
}

/** With all other elements of `original`. */
export function eventRuleElement({ arn, events, prefix, suffix }: EventRule, original?: Element): Element {
  const rule = original ? copyOf(original) : element("QueueConfiguration");
  setText(rule, "Queue", arn);
  setTexts(rule, "Event", events);
  const setFilters = (key: Element) => {
    for (const [name, value] of Object.entries({ prefix, suffix })) {
      filterIn(key, name)?.remove();
      if (value) key.append(element("FilterRule", element("Name", name), element("Value", value)));
    }
  };
  editChild(rule, "Filter", (filter) => editChild(filter, "S3Key", setFilters));
  return rule;
}
