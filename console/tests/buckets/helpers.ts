// SPDX-License-Identifier: Apache-2.0

import { readFile } from "node:fs/promises";
import { expect, type Locator, type Page } from "@playwright/test";
import { localTime } from "../../src/ui/format";
import type { Api } from "../support/api";
import type { Key, Store } from "../support/store";

export function target(bucket: string, key: string): string {
  return `/${bucket}/${key.split("/").map(encodeURIComponent).join("/")}`;
}

/** Creates a bucket in which each object contains its own key. */
export async function fillBucket(api: Api, bucket: string, keys: string[], headers: Record<string, string> = {}) {
  await api.s3("PUT", `/${bucket}`, undefined, headers);
  for (const key of keys) await api.s3("PUT", target(bucket, key), Buffer.from(key), { "Content-Type": "text/plain" });
}

export async function read(api: Api, path: string): Promise<string> {
  return (await api.s3("GET", path)).text();
}

export async function storedKeys(api: Api, bucket: string): Promise<string[]> {
  const listing = await read(api, `/${bucket}?list-type=2&encoding-type=url`);
  return [...listing.matchAll(/<Key>(.*?)<\/Key>/g)].map(([, key]) => decodeURIComponent(key ?? ""));
}

export async function createKey(store: Store, ...flags: string[]): Promise<Key> {
  const [key] = await store.ballast<{ id: string; secret: string }>("key", "create", ...flags);
  return { access_key: key?.id ?? "", secret_key: key?.secret ?? "" };
}

export function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole("button", { name, exact: true });
}

export function dialog(page: Page, title: string): Locator {
  return page.getByRole("dialog", { name: title, exact: true });
}

export function panel(page: Page, title: string): Locator {
  return page.getByRole("region", { name: title, exact: true });
}

/** The names in the table of objects. */
export function rows(page: Page): Locator {
  return page.getByRole("table", { name: "Objects" }).getByRole("link");
}

export function row(page: Page, name: string): Locator {
  return page.getByRole("table", { name: "Objects" }).getByRole("link", { name, exact: true });
}

export async function download(page: Page, trigger: Locator): Promise<{ name: string; text: string }> {
  const [file] = await Promise.all([page.waitForEvent("download"), trigger.click()]);
  return { name: file.suggestedFilename(), text: await readFile(await file.path(), "utf8") };
}

/** Waits until a whole second has passed, and returns it as the value of a time field. */
export async function timeBetweenWrites(): Promise<string> {
  const unixMs = Math.ceil((Date.now() + 1) / 1000) * 1000;
  await expect.poll(Date.now, { intervals: [50] }).toBeGreaterThan(unixMs);
  return localTime(unixMs).replace(/:00$/, "");
}
