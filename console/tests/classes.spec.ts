// SPDX-License-Identifier: Apache-2.0

import { button, dialog, fillBucket, panel, read } from "./buckets/helpers";
import { expect, test } from "./support/fixtures";

test("a labelled disk gets a storage class, unless it cannot protect it", async ({ page, startStore, open }) => {
  const store = await startStore({ disks: ["a", "b", "c"] });
  await open("/disks", { store });
  await page.getByRole("link", { name: /\bc: healthy/ }).click();
  await page.getByRole("textbox", { name: "Label" }).fill("cold");
  await button(page, "Save label").click();
  await expect(button(page, "Save label")).toBeDisabled();
  await page.keyboard.press("Escape");
  const classes = panel(page, "Storage classes");
  await expect(classes).toContainText("1 cold");

  await button(classes, "Add a class").click();
  const form = dialog(page, "Add a storage class");
  await form.getByLabel("Disks").selectOption("cold");
  await button(form, "Save class").click();
  await expect(form.getByRole("alert")).toContainText("with the label cold");
  await form.getByLabel("Protection").selectOption("expendable");
  await button(form, "Save class").click();
  await expect(classes.getByRole("row", { name: /STANDARD_IA/ })).toContainText("coldExpendable; 0 objects lost");
  await button(classes, "Remove STANDARD_IA").click();
  await button(dialog(page, "Remove the class STANDARD_IA?"), "Remove").click();
  await expect(classes).not.toContainText("STANDARD_IA");
});

test("a bucket gets a class and a transition", async ({ page, open, api, store }) => {
  await fillBucket(api, "aging", []);
  await open("/buckets/aging/settings");
  await page.getByLabel("Class of new objects").selectOption("STANDARD_IA");
  await expect.poll(() => store.ballast("bucket", "class", "aging")).toMatchObject([{ storage_class: "STANDARD_IA" }]);
  await button(page, "Add lifecycle rule").click();
  await button(page, "Add transition").click();
  await page.getByLabel("To the class").selectOption("GLACIER");
  await button(page, "Save rule").click();
  await expect(panel(page, "Lifecycle rules")).toContainText("Moves objects to GLACIER after 30 days.");
  expect(await read(api, "/aging?lifecycle")).toContain("<Days>30</Days><StorageClass>GLACIER</StorageClass>");
});
