// SPDX-License-Identifier: Apache-2.0

// Object lock: a bucket's default, and the retention and legal hold of a version.
import { readXmlSetting, type Stated, saveSetting } from "./request";
import type { ObjectRef } from "./target";
import { child, element, text } from "./xml";

export type LockMode = "GOVERNANCE" | "COMPLIANCE";

export interface DefaultRetention {
  mode: LockMode;
  period: number;
  unit: "Days" | "Years";
}

export interface BucketLock extends Stated {
  enabled: boolean;
  retention?: DefaultRetention;
}

export interface Retention {
  mode: LockMode;
  untilMs: number;
}

export function bypassHeaders(bypassGovernance: boolean): Record<string, string> {
  return bypassGovernance ? { "x-amz-bypass-governance-retention": "true" } : {};
}

export async function getBucketLock(bucket: string): Promise<BucketLock> {
  const { root, state } = await readXmlSetting({ bucket }, "object-lock", "ObjectLockConfigurationNotFoundError");
  const rule = child(root, "Rule", "DefaultRetention");
  const unit = child(rule, "Years") ? "Years" : "Days";
  return {
    state,
    enabled: root !== undefined,
    retention: rule && { mode: text(rule, "Mode") as LockMode, period: Number(text(rule, unit)), unit },
  };
}

/** Also enables object lock, which cannot be undone. */
export async function putBucketLock(bucket: string, edited: Stated, retention?: DefaultRetention): Promise<void> {
  const rule =
    retention &&
    element("DefaultRetention", element("Mode", retention.mode), element(retention.unit, String(retention.period)));
  const enabled = element("ObjectLockEnabled", "Enabled");
  const body = element("ObjectLockConfiguration", enabled, rule && element("Rule", rule));
  await saveSetting({ bucket }, "object-lock", edited, { body });
}

const NO_LOCK = "NoSuchObjectLockConfiguration";

export interface StoredRetention extends Stated {
  retention: Retention | null;
}

export async function getRetention(object: ObjectRef): Promise<StoredRetention> {
  const { root, state } = await readXmlSetting(object, "retention", NO_LOCK);
  const mode = text(root, "Mode") as LockMode | "";
  return { retention: mode ? { mode, untilMs: Date.parse(text(root, "RetainUntilDate")) } : null, state };
}

/** A null retention removes it. */
export async function putRetention(
  object: ObjectRef,
  edited: Stated,
  retention: Retention | null,
  bypass: boolean,
): Promise<void> {
  const body = retention
    ? element(
        "Retention",
        element("Mode", retention.mode),
        element("RetainUntilDate", new Date(retention.untilMs).toISOString()),
      )
    : element("Retention");
  await saveSetting(object, "retention", edited, { headers: bypassHeaders(bypass), body });
}

export async function getLegalHold(object: ObjectRef): Promise<Stated & { on: boolean }> {
  const { root, state } = await readXmlSetting(object, "legal-hold", NO_LOCK);
  return { on: text(root, "Status") === "ON", state };
}

export async function putLegalHold(object: ObjectRef, edited: Stated, on: boolean): Promise<void> {
  const body = element("LegalHold", element("Status", on ? "ON" : "OFF"));
  await saveSetting(object, "legal-hold", edited, { body });
}
