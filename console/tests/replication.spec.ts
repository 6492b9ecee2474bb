// SPDX-License-Identifier: Apache-2.0

import { button, dialog, fillBucket, panel, read } from "./buckets/helpers";
import { Api } from "./support/api";
import { expect, test } from "./support/fixtures";
import { rootKey } from "./support/store";

test("buckets are copied to another store, and what fails is named @full", async ({
  page,
  open,
  request,
  playwright,
  startStore,
}) => {
  const [store, copy] = await Promise.all([startStore({ disks: ["disk1"] }), startStore({ disks: ["disk1"] })]);
  const api = await Api.login(request, store, rootKey);
  const copyApi = await Api.login(await playwright.request.newContext(), copy, rootKey);
  await fillBucket(api, "photos", ["old"]);
  await open("/replication", { store });

  await button(page, "Add rule").click();
  await button(page, "Add a destination first.").click();
  const destination = dialog(page, "Add a destination");
  await destination.getByLabel("Name").fill("offsite");
  await destination.getByLabel("URL").fill(copy.s3Url);
  await destination.getByLabel("Access key").fill(rootKey.access_key);
  await destination.getByLabel("Secret key").fill("not the secret");
  await destination.getByLabel("Bandwidth").fill("1.5");
  await button(destination, "Add").click();
  const rule = dialog(page, "Add a replication rule");
  await button(rule, "Add").click();
  await expect(rule.getByRole("alert")).toContainText(/signature/i);
  await page.reload();
  await expect(panel(page, "Destinations")).toContainText("Not tested by any rule");
  await button(page, "Actions for offsite").click();
  await page.getByRole("menuitem", { name: "Probe again" }).click();
  await expect(page.getByRole("alert").filter({ hasText: "The probe of offsite failed" })).toContainText(/signature/i);
  await page.reload();
  await button(page, "Actions for offsite").click();
  await page.getByRole("menuitem", { name: "Edit" }).click();
  await page.getByLabel("Secret key").fill(rootKey.secret_key);
  await page.getByLabel("Allow plain text").check();
  await button(page, "Save").click();

  await button(page, "Add rule").click();
  await rule.getByLabel("Bucket", { exact: true }).selectOption("photos");
  await rule.getByLabel("Remote bucket").fill("photos-copy");
  await button(rule, "Add").click();
  await expect(panel(page, "Destinations")).toContainText("1.5 MiB/s");
  const summary = panel(page, "State of replication");
  await expect(summary).toContainText(/Up to date.*Complete up to/);
  expect(await read(copyApi, "/photos-copy/old")).toBe("old");
  await expect(panel(page, "Destinations")).toContainText("Up to date");

  await copyApi.s3("DELETE", "/photos-copy/old");
  await button(page, "Actions for photos to offsite/photos-copy").click();
  await page.getByRole("menuitem", { name: "Verify" }).click();
  await page.getByLabel("Send again").check();
  await button(page, "Verify").click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText(/differs.*1 missing, 1 being sent again/);
  await expect(button(page, "Verify")).toBeEnabled();
  await page.keyboard.press("Escape");
  await expect(() => copyApi.s3("HEAD", "/photos-copy/old")).toPass();

  await copy.ballast("bucket", "quota", "photos-copy", "1");
  await expect
    .poll(() =>
      copyApi.s3("PUT", "/photos-copy/probe", "x").then(
        () => "stored",
        () => "refused",
      ),
    )
    .toBe("refused");
  await api.s3("PUT", "/photos/%3Cb%3Enew", "content");
  await expect(panel(page, "Rules")).toContainText(/1 key pending \(7 B\).*1 key failing<b>new: .*quota/i);
  await expect(summary).toContainText("Failing");
  await page.getByRole("link", { name: "Overview" }).click();
  await panel(page, "Needs attention").getByRole("link", { name: "Show replication" }).first().click();

  const remove = async (name: string) => {
    // Warnings stay until they are dismissed, and may cover the row.
    await page.reload();
    await button(page, `Actions for ${name}`).click();
    await page.getByRole("menuitem", { name: "Remove" }).click();
    await button(page.getByRole("dialog"), "Remove").click();
  };
  await remove("offsite");
  await expect(panel(page, "Destinations").getByRole("alert")).toContainText("photos");
  await remove("photos to offsite/photos-copy");
  await expect(summary).toBeHidden();

  await button(page, "Add rule").click();
  await button(rule, "Add").click();
  await expect(panel(page, "Rules")).toContainText(
    /All bucketsoffsite.*settings are up to date.*offsite\/photos.*Up to date/,
  );
  expect(await read(copyApi, "/photos/%3Cb%3Enew")).toBe("content");
  await api.s3("DELETE", "/photos/old");
  await store.ballast("replicate", "wait");
  await remove("all buckets to offsite");
  await expect(panel(page, "Rules")).toContainText("No replicated buckets.");
  await remove("offsite");
  await expect(panel(page, "Destinations")).toContainText("No destinations.");

  await store.stop();
  await open("/replication", { store: copy });
  const sources = panel(page, "This store is a copy");
  await expect(sources).toContainText(/All buckets from .*Complete up to.*photos-copy from .*takeover.*1 object/);
  await page.getByRole("link", { name: "Overview" }).click();
  await expect(panel(page, "Disks")).toBeVisible();
  await expect(sources).toContainText("Complete up to");
});
