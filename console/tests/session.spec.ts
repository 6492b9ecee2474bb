// SPDX-License-Identifier: Apache-2.0

import type { Page } from "@playwright/test";
import { expect, test } from "./support/fixtures";
import { rootKey } from "./support/store";

function navigation(page: Page) {
  return page.getByRole("navigation", { name: "Main" }).getByRole("link");
}

test("a wrong secret is refused, and the right one opens the requested page", async ({ page, store }) => {
  await page.goto(`${store.url}/#/groups`);
  await expect(page.getByLabel("Access key")).toBeFocused();
  await expect(page.getByRole("alert")).toHaveCount(0);
  await page.keyboard.type(rootKey.access_key);
  await page.keyboard.press("Tab");
  await page.keyboard.type("wrong\n");
  await expect(page.getByRole("alert")).toContainText(/key/i);
  await expect(navigation(page)).toHaveCount(0);

  await page.getByLabel("Secret key").fill(`${rootKey.secret_key} `);
  await page.keyboard.press("Enter");
  await expect(page.getByRole("heading", { name: "Metadata" })).toBeVisible();

  await page.reload();
  await page.getByRole("button", { name: "Log out" }).click();
  await expect(page.getByRole("button", { name: "Log in" })).toBeVisible();
  expect((await page.request.get(`${store.url}/api/session`)).status()).toBe(401);
});

test("a viewer has no controls, and loses the page with its key", async ({ page, store, open }) => {
  const key = await store.createKey("--read-only");
  await open("/disks", { key });
  await page.getByRole("link", { name: /disk1: healthy/ }).click();
  await expect(page.getByRole("dialog")).toContainText("Last heartbeat");
  await expect(page.getByRole("button", { name: /Drain|Remove|Rebalance|Add a machine/ })).toHaveCount(0);

  await store.ballast("key", "remove", key.access_key);
  await expect(page.getByRole("button", { name: "Log in" })).toBeVisible();
  await expect(page.getByRole("alert")).toContainText("Your session has ended");
});

test("a user sees only buckets and usage @full", async ({ page, store, open }) => {
  await store.ballast("user", "create", "session-user");
  await open("/disks", { key: await store.createKey("--user", "session-user") });
  await expect(navigation(page)).toHaveText(["Buckets", "Usage"]);
  await expect(page).toHaveURL(/#\/buckets$/);
});

test("a key that is limited to a bucket cannot create one @full", async ({ page, store, api, open }) => {
  await api.s3("PUT", "/limited");
  await open("/buckets", { key: await store.createKey("--bucket", "limited") });
  await expect(page.getByRole("link", { name: "limited" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Create bucket" })).toHaveCount(0);
});

test("the keyboard reaches pages, disks and their details @full", async ({ page, open }) => {
  await open("/overview");
  const disks = page.getByRole("toolbar").getByRole("button");
  await expect(disks).toHaveCount(3);
  for (const key of ["Tab", "Enter", "Tab"]) await page.keyboard.press(key);
  await expect(page.locator("main :focus")).toHaveCount(1);

  await disks.first().focus();
  await page.keyboard.press("End");
  await page.keyboard.press("ArrowLeft");
  await expect(disks.nth(1)).toBeFocused();
  await page.keyboard.press("Enter");
  await expect(page.getByRole("dialog", { name: /disk2$/ })).toBeVisible();
  await page.keyboard.press("Escape");
  await expect(page.getByRole("dialog")).toBeHidden();

  await navigation(page).filter({ hasText: "Disks" }).focus();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await expect(page).toHaveTitle("Metadata · Ballast");
});

test("dark mode follows the system, and a choice is remembered @full", async ({ page, open }) => {
  await page.emulateMedia({ colorScheme: "dark" });
  await open("/groups");
  await expect(page.locator("body")).toHaveCSS("background-color", "rgb(12, 24, 32)");
  await page.getByRole("button", { name: "Light mode" }).click();
  await page.reload();
  await expect(page.locator("body")).toHaveCSS("background-color", "rgb(245, 247, 247)");
});

test("the pages fit a phone @full", async ({ page, open }) => {
  await page.setViewportSize({ width: 360, height: 740 });
  await open("/groups");
  for (const [name, content] of [
    ["Overview", "Latency"],
    ["Replication", "Destinations"],
    ["Disks", "Background work"],
    ["Metadata", "Shard controllers"],
  ]) {
    await page.getByRole("button", { name: "Menu" }).click();
    await navigation(page).filter({ hasText: name }).click();
    await expect(page.getByRole("region", { name: content })).toBeVisible();
    await expect(navigation(page)).toHaveCount(0);
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
  }
});
