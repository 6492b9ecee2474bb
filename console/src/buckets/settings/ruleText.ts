// SPDX-License-Identifier: Apache-2.0

// Describes a lifecycle rule in words.

import type { RuleFields } from "../../s3/lifecycle";
import { formatBytes, formatCount } from "../../ui";
import { visibleName } from "../Name";

function conditionsOf(rule: RuleFields): string[] {
  const conditions = [
    rule.prefix && `prefix ${visibleName(rule.prefix)}`,
    ...rule.tags.map(({ key, value }) => `tag ${key}=${value}`),
    rule.sizeAboveBytes && `larger than ${formatBytes(Number(rule.sizeAboveBytes))}`,
    rule.sizeBelowBytes && `smaller than ${formatBytes(Number(rule.sizeBelowBytes))}`,
  ];
  return conditions.filter(Boolean);
}

export function filterText(rule: RuleFields): string {
  return conditionsOf(rule).join(", ") || "whole bucket";
}

export function expiresWholeBucket(rule: RuleFields): boolean {
  return rule.enabled && Boolean(rule.expireDays || rule.expireDate) && conditionsOf(rule).length === 0;
}

export function actionsText(rule: RuleFields): string {
  const after = (days: string) => (days ? ` after ${formatCount(Number(days), "day")}` : "");
  const except = rule.noncurrentKept && `, except the newest ${rule.noncurrentKept}`;
  const actions = [
    ...rule.transitions.map(({ noncurrent, storageClass, days, date }) => {
      const when = date ? ` from ${date.slice(0, 10)} (UTC) on` : after(days);
      return `Moves ${noncurrent ? "earlier versions" : "objects"} to ${storageClass}${when}.`;
    }),
    rule.expireDays && `Deletes objects${after(rule.expireDays)}.`,
    rule.expireDate && `Deletes objects from ${rule.expireDate.slice(0, 10)} (UTC) on.`,
    (rule.noncurrentDays || except) && `Deletes earlier versions${after(rule.noncurrentDays)}${except}.`,
    rule.removeMarkers && "Removes delete markers that have no versions.",
    rule.abortDays && `Aborts incomplete uploads${after(rule.abortDays)}.`,
  ];
  return actions.filter(Boolean).join(" ") || "Has no effect.";
}
