// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, panel, read, rows, storedKeys, timeBetweenWrites } from "./helpers";

const VERSIONED = { "x-amz-bucket-object-lock-enabled": "true" };

test("an unversioned bucket is forked by keyboard, and the fork is removed", async ({ page, open, api }) => {
  await fillBucket(api, "trunk", ["inherited"]);
  await open("/buckets/trunk");
  await button(page, "Fork…").press("Enter");
  const create = dialog(page, "Fork trunk");
  await expect(create).toContainText("cannot become unversioned again");
  await expect(create.getByLabel("Name")).toBeFocused();
  await page.keyboard.type("branch");
  await page.keyboard.press("Enter");
  await expect(create.getByLabel("Enable versioning for trunk")).toBeFocused();
  expect(await read(api, "/trunk?versioning")).not.toContain("Enabled");
  await page.keyboard.press("Space");
  await page.keyboard.press("Enter");

  await expect(panel(page, "Fork")).toContainText("A fork of trunk.");
  await expect(rows(page)).toHaveText(["inherited"]);
  await expect(page.getByText("0 objects + inherited")).toBeVisible();
  await expect(button(page, "Fork…")).toBeHidden();
  await page.getByRole("tab", { name: "Deleted data" }).click();
  await expect(panel(page, "Earlier state").getByRole("button")).toHaveText(["Rewind…"]);
  await expect(panel(page, "Snapshots")).toBeHidden();
  await page.getByRole("tab", { name: "Settings" }).click();
  await expect(page.getByLabel("Keep versions")).toBeDisabled();
  await expect(page.getByRole("region", { name: /^(Replication|Forks)$/ })).toHaveCount(0);

  await page.getByRole("heading").getByRole("link", { name: "Buckets" }).click();
  const listed = page.getByRole("row", { name: /^branch/ });
  await expect(listed).toContainText("Fork of trunk0 + inherited");
  await listed.getByRole("link", { name: "trunk" }).click();
  await page.getByRole("tab", { name: "Settings" }).click();
  await expect(button(page, "Delete bucket")).toBeDisabled();
  await panel(page, "Forks").getByRole("link", { name: "branch" }).click();

  await api.s3("PUT", "/branch/own", "later");
  await button(page, "Remove fork").click();
  await button(dialog(page, "Remove this fork?"), "Remove").click();
  await expect(page.getByRole("row", { name: /^trunk/ })).toBeVisible();
  await expect(listed).toBeHidden();
  expect(await storedKeys(api, "trunk")).toEqual(["inherited"]);
});

test("a snapshot and a time are forked, and a fork is detached @full", async ({ page, open, api }) => {
  await fillBucket(api, "stem", ["first"], VERSIONED);
  await api.admin("CreateSnapshot", { bucket: "stem", name: "monday" });
  await api.s3("PUT", "/stem/second", "second");
  const time = await timeBetweenWrites();
  await api.s3("PUT", "/stem/third", "third");

  await open("/buckets/stem/deleted");
  await button(page, "Actions for monday").click();
  await page.getByRole("menuitem", { name: "Fork…" }).click();
  await page.getByLabel("Name").fill("stem");
  await button(page, "Fork").click();
  await expect(dialog(page, "Fork stem").getByRole("alert")).toContainText("taken");
  await page.getByLabel("Name").fill("twig-monday");
  await button(page, "Fork").click();
  await expect(panel(page, "Fork")).toContainText("stem in snapshot monday");
  await expect(rows(page)).toHaveText(["first"]);

  await panel(page, "Fork").getByRole("link").click();
  await button(page, "Fork…").click();
  await page.getByLabel("Name").fill("twig-timed");
  await page.getByLabel("As of").fill(time);
  await button(page, "Fork").click();
  await expect(panel(page, "Fork")).toContainText("stem as of");
  await expect(rows(page)).toHaveText(["first", "second"]);

  await open("/buckets/stem/deleted");
  const kept = panel(page, "Snapshots").getByRole("row", { name: "Kept for the fork twig-timed" });
  await kept.getByRole("button").click();
  await expect(page.getByRole("menuitem")).toHaveText(["Rewind to it…", "Fork…"]);
  await page.keyboard.press("Escape");
  await kept.getByRole("link", { name: "twig-timed" }).click();
  await button(page, "Detach…").click();
  await button(dialog(page, "Detach twig-timed"), "Detach").click();
  await expect(page.getByRole("alert")).toContainText("Copied 2 objects (11 B)");
  await expect(page.getByText("2 objects · 11 B")).toBeVisible();
  await expect(panel(page, "Fork")).toBeHidden();
  await expect(button(page, "Fork…")).toBeVisible();
  expect(await read(api, "/twig-timed/second")).toBe("second");
});
