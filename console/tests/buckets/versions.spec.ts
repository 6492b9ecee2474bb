// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, panel, read, rows, storedKeys } from "./helpers";

const ENCRYPTED = { "x-amz-server-side-encryption": "AES256" };
const WITH_LOCK = { "x-amz-bucket-object-lock-enabled": "true" };

test("a deleted object is found, and an earlier version is viewed and restored", async ({ page, open, api }) => {
  await fillBucket(api, "history", ["a+b é?.txt.bak"], WITH_LOCK);
  const path = `/history/${encodeURIComponent("a+b é?.txt")}`;
  await api.s3("PUT", path, "first", { ...ENCRYPTED, "x-amz-acl": "public-read" });
  await api.s3("PUT", path, "second");
  await api.s3("DELETE", path);
  await open("/buckets/history");
  await expect(rows(page)).toHaveText(["a+b é?.txt.bak"]);

  await page.getByRole("tab", { name: "Deleted data" }).click();
  await panel(page, "Deleted objects").getByRole("link", { name: "a+b é?.txt" }).click();
  const versions = page.getByRole("table", { name: "Versions" }).getByRole("row");
  await expect(versions).toContainText(["Delete marker", "6 B", "5 B"]);
  await expect(versions).toHaveCount(3);
  await versions.last().getByRole("button").first().click();
  await expect(panel(page, "Preview")).toHaveText("first");

  await page.getByRole("tab", { name: "Versions" }).click();
  await button(versions.last(), "Restore").dblclick({ delay: 50 });
  await expect(versions).toContainText([/Current.*5 B/, "Delete marker", "6 B", "5 B"]);
  expect(await read(api, path)).toBe("first");
  expect((await api.s3("HEAD", path)).headers()).toMatchObject(ENCRYPTED);
  expect(await read(api, `${path}?acl`)).toContain("AllUsers");
});

test("a legal hold and a retention keep a version until they are lifted @full", async ({ page, open, api }) => {
  await fillBucket(api, "locked", ["record"], WITH_LOCK);
  await open("/buckets/locked?object=record");
  const drawer = dialog(page, "record");
  const setHold = async (status: string) => {
    await drawer.getByRole("tab", { name: "Lock" }).click();
    await drawer.getByRole("switch", { name: "Legal hold" }).click();
    await expect.poll(() => read(api, "/locked/record?legal-hold").catch(String)).toContain(`>${status}<`);
  };
  const deleteVersion = async (bypass: boolean) => {
    await drawer.getByRole("tab", { name: "Versions" }).click();
    await drawer.getByRole("button", { name: "Delete version" }).click();
    const question = dialog(page, "Delete this version permanently?");
    await question.getByLabel("Bypass governance").setChecked(bypass);
    await button(question, "Delete").click();
  };

  await setHold("ON");
  await drawer.getByLabel("Retention", { exact: true }).selectOption("Governance");
  const year = new Date().getFullYear() + 2;
  await drawer.getByLabel("Retain until").fill(`${year}-06-15T12:00`);
  await button(drawer, "Save retention").click();
  await expect(drawer.getByRole("status")).toHaveText("Saved");
  expect(await read(api, "/locked/record?retention")).toContain(`GOVERNANCE</Mode><RetainUntilDate>${year}-06-1`);

  await deleteVersion(true);
  await expect(drawer.getByRole("alert")).toContainText(/legal hold/i);
  await setHold("OFF");
  await deleteVersion(false);
  await expect(drawer.getByRole("alert")).toContainText(/governance|retention|retained/i);
  await deleteVersion(true);
  await expect(drawer).toContainText("There are no versions.");
  expect(await storedKeys(api, "locked")).toEqual([]);
});
