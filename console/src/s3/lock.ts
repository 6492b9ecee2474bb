// SPDX-License-Identifier: Apache-2.0

// Object lock: a bucket's default, and the retention and legal hold of a version.
import { unlessAbsent } from "./error";
import { request, requestXml } from "./request";
import type { ObjectRef } from "./target";
import { child, element, text } from "./xml";

export type LockMode = "GOVERNANCE" | "COMPLIANCE";

export interface DefaultRetention {
  mode: LockMode;
  period: number;
  unit: "Days" | "Years";
}

export interface BucketLock {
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
  const root = await unlessAbsent(
    "ObjectLockConfigurationNotFoundError",
    requestXml("GET", { bucket }, { query: { "object-lock": "" } }),
  );
  const rule = child(root, "Rule", "DefaultRetention");
  const unit = child(rule, "Years") ? "Years" : "Days";
  return {
    enabled: root !== undefined,
    retention: rule && { mode: text(rule, "Mode") as LockMode, period: Number(text(rule, unit)), unit },
  };
}

/** Also enables object lock, which cannot be undone. */
export async function putBucketLock(bucket: string, retention?: DefaultRetention): Promise<void> {
  const rule =
    retention &&
    element("DefaultRetention", element("Mode", retention.mode), element(retention.unit, String(retention.period)));
  const enabled = element("ObjectLockEnabled", "Enabled");
  const body = element("ObjectLockConfiguration", enabled, rule && element("Rule", rule));
  await request("PUT", { bucket }, { query: { "object-lock": "" }, body });
}

function getLockPart(object: ObjectRef, part: string): Promise<Element | undefined> {
  return unlessAbsent("NoSuchObjectLockConfiguration", requestXml("GET", object, { query: { [part]: "" } }));
}

export async function getRetention(object: ObjectRef): Promise<Retention | null> {
  const root = await getLockPart(object, "retention");
  const mode = text(root, "Mode") as LockMode | "";
  return mode ? { mode, untilMs: Date.parse(text(root, "RetainUntilDate")) } : null;
}

/** A null retention removes it. */
export async function putRetention(object: ObjectRef, retention: Retention | null, bypass: boolean): Promise<void> {
  const body = retention
    ? element(
        "Retention",
        element("Mode", retention.mode),
        element("RetainUntilDate", new Date(retention.untilMs).toISOString()),
      )
    : element("Retention");
  await request("PUT", object, { query: { retention: "" }, headers: bypassHeaders(bypass), body });
}

export async function getLegalHold(object: ObjectRef): Promise<boolean> {
  return text(await getLockPart(object, "legal-hold"), "Status") === "ON";
}

export async function putLegalHold(object: ObjectRef, on: boolean): Promise<void> {
  const body = element("LegalHold", element("Status", on ? "ON" : "OFF"));
  await request("PUT", object, { query: { "legal-hold": "" }, body });
}
