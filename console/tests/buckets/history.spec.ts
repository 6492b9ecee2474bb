// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, download, fillBucket, panel, read, row, rows, storedKeys, timeBetweenWrites } from "./helpers";

const VERSIONED = { "x-amz-bucket-object-lock-enabled": "true" };

test("a snapshot is created, browsed, listed, rewound to and removed @full", async ({ page, open, api }) => {
  await fillBucket(api, "snapped", ["kept", "docs/changed"], VERSIONED);
  await open("/buckets/snapped/deleted");
  await button(page, "Create snapshot").click();
  await page.getByLabel("Name").fill("Not valid");
  await button(page, "Create").click();
  await expect(dialog(page, "Create a snapshot").getByRole("alert")).toContainText("name");
  await page.getByLabel("Name").fill("monday");
  await button(page, "Create").click();
  const snapshot = panel(page, "Snapshots").getByRole("row", { name: /^monday/ });
  await expect(snapshot).toContainText("0 versions");
  await api.s3("PUT", "/snapped/docs/changed", "later");
  await api.s3("PUT", "/snapped/new", "later");
  await page.reload();
  await expect(snapshot).toContainText("12 B1 version");

  await snapshot.getByRole("link").click();
  await expect(panel(page, "View")).toContainText("snapped in snapshot monday");
  await expect(rows(page)).toHaveText(["docs/", "kept"]);
  await row(page, "docs/").click();
  expect((await download(page, button(page, "Download changed"))).text).toBe("docs/changed");
  await row(page, "changed").click();
  await expect(panel(page, "Preview")).toHaveText("docs/changed");
  await expect(page.getByRole("button", { name: /^(Upload|Delete)/ })).toHaveCount(0);
  await page.keyboard.press("Escape");

  await button(page, "Add to the list…").click();
  await page.getByLabel("Name").fill("snapped-monday");
  await button(page, "Add").click();
  await expect(button(page, "Remove view")).toBeVisible();
  await page.getByRole("heading").getByRole("link", { name: "Buckets" }).click();
  await expect(page.getByRole("row", { name: /^snapped-monday/ })).toContainText("Viewsnapped in snapshot monday");

  await open("/buckets/snapped/deleted");
  await button(page, "Actions for monday").click();
  await page.getByRole("menuitem", { name: "Rewind to it" }).click();
  const rewind = dialog(page, "Rewind snapped");
  await button(rewind, "Preview").click();
  await button(rewind, "Rewind").click();
  await expect(page.getByText("1 object restored, 1 object deleted").last()).toBeVisible();
  await expect(rewind).toBeHidden();
  expect(await storedKeys(api, "snapped")).toEqual(["docs/changed", "kept"]);

  await button(page, "Actions for monday").click();
  await page.getByRole("menuitem", { name: "Remove" }).click();
  await expect(dialog(page, "Remove this snapshot?")).toContainText("snapped-monday");
  await button(page, "Remove").click();
  await expect(panel(page, "Snapshots")).toContainText("No snapshots.");
  await expect(panel(page, "Listed views")).toBeHidden();
});

test("a key without administrative rights browses a bucket as of a time @full", async ({ page, open, api, store }) => {
  await fillBucket(api, "timed", ["report"], VERSIONED);
  const time = await timeBetweenWrites();
  await api.s3("DELETE", "/timed/report");
  await api.s3("PUT", "/timed/new", "later");
  await open("/buckets/timed", { key: await store.createKey("--bucket", "timed") });
  await page.getByRole("tab", { name: "Deleted data" }).click();
  await page.getByLabel("Time").fill("2999-01-01T00:00");
  await button(page, "Browse").click();
  await expect(page.getByRole("alert")).toHaveText("Choose a time in the past.");
  await page.getByLabel("Time").fill(time);
  await button(page, "Browse").click();
  await expect(rows(page)).toHaveText(["report"]);
  expect((await download(page, button(page, "Download report"))).text).toBe("report");
  await page.getByLabel("Select report").check();
  await expect(page.getByRole("group", { name: "Selection" }).getByRole("button")).toHaveText(["Download"]);
  expect(await read(api, "/timed/new")).toBe("later");
});
