// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, panel, read, storedKeys, timeBetweenWrites } from "./helpers";

test("deleted and replaced objects are restored, and dialogs follow the window", async ({ page, open, api }) => {
  await fillBucket(api, "oops", ["<b>gone", "replaced"]);
  await api.s3("PUT", "/oops/replaced", "later");
  await open("/buckets/oops/deleted");
  const window = panel(page, "Undo window");
  const setWindow = async (text: string) => {
    await page.getByRole("tab", { name: "Deleted data" }).click();
    await window.getByLabel("New window").fill(text);
    await button(window, "Save window").click();
    await button(dialog(page, "Change the undo window?"), "Change").click();
  };
  const askToDelete = async () => {
    await page.getByRole("tab", { name: "Objects" }).click();
    await page.getByLabel("Select <b>gone").check();
    await button(page, "Delete 1 selected").click();
    return dialog(page, "Delete objects");
  };
  await expect(window).toContainText(/\(default\).*Reaches back to.*1 object \(8 B\)/);
  await setWindow("soon");
  await expect(window.getByRole("alert")).toBeVisible();
  await setWindow("36h");
  await expect(window).toContainText("36 hours");

  await expect(await askToDelete()).toContainText("You can undo this under “Deleted data” for up to 36 hours");
  await button(page, "Delete").click();
  await page.getByRole("tab", { name: "Deleted data" }).click();
  const deleted = panel(page, "Deleted objects").getByRole("listitem");
  await expect(deleted).toContainText(["<b>goneDeleted", "replacedReplaced"]);
  await button(page, "Restore <b>gone").click();
  await expect(page.getByText("Restored <b>gone")).toBeVisible();
  await button(page, "Restore replaced").click();
  await expect(dialog(page, "Replace the current object?")).toBeVisible();
  expect(await read(api, "/oops/replaced")).toBe("later");
  await button(page, "Replace").click();
  await expect(page.getByText("Restored replaced")).toBeVisible();
  expect([await read(api, "/oops/%3Cb%3Egone"), await read(api, "/oops/replaced")]).toEqual(["<b>gone", "replaced"]);

  await setWindow("0");
  await expect(window).toContainText("Off");
  await expect(await askToDelete()).toContainText("This cannot be undone.");
});

test("an unversioned bucket is rewound after a preview, and comes back after its deletion @full", async ({
  page,
  open,
  api,
}) => {
  await fillBucket(api, "back", ["a", "b"]);
  const time = await timeBetweenWrites();
  await api.s3("DELETE", "/back/a");
  await api.s3("PUT", "/back/c", "later");
  await open("/buckets/back/deleted");
  await button(page, "Rewind…").click();
  const rewind = dialog(page, "Rewind back");
  await rewind.getByLabel("Time").fill("2020-01-01T00:00");
  await button(rewind, "Preview").click();
  await expect(rewind.getByRole("alert")).toBeVisible();
  await expect(button(rewind, "Rewind")).toBeDisabled();
  await rewind.getByLabel("Time").fill(time);
  await button(rewind, "Preview").click();
  await expect(button(rewind, "Rewind")).toBeEnabled();
  await expect(rewind.getByRole("status")).toHaveText("1 object to restore, 1 object to delete");
  expect(await storedKeys(api, "back")).toEqual(["b", "c"]);
  // The preview is only valid for what the fields said.
  await rewind.getByLabel("Directory").fill("a");
  await expect(button(rewind, "Rewind")).toBeDisabled();
  await button(rewind, "Preview").click();
  await expect(rewind.getByRole("status")).toHaveText("No objects to change");
  await rewind.getByLabel("Also every other name").check();
  await button(rewind, "Preview").click();
  await button(rewind, "Rewind").click();
  await expect(rewind).toBeHidden();
  expect(await storedKeys(api, "back")).toEqual(["a", "b", "c"]);

  for (const path of ["/back/a", "/back/b", "/back/c", "/back"]) await api.s3("DELETE", path);
  await open("/deleted");
  await button(panel(page, "Deleted buckets"), "Restore back").click();
  const restore = dialog(page, "Restore back");
  await button(restore, "Preview").click();
  await button(restore, "Restore").click();
  await expect(panel(page, "Deleted buckets").getByText("back", { exact: true })).toBeHidden();
  await expect(restore).toBeHidden();
  expect(await storedKeys(api, "back")).toEqual(["a", "b", "c"]);
});

test("an owner undoes the deletion of an object and of a bucket @full", async ({ page, open, api, store }) => {
  await api.admin("CreateUser", { name: "olga", create_buckets: true });
  await fillBucket(api, "olgas", ["a"]);
  await api.admin("AssignBucket", { user: "olga", bucket: "olgas" });
  await open("/buckets/olgas", { key: await store.createKey("--user", "olga") });
  await page.getByLabel("Select a", { exact: true }).check();
  await button(page, "Delete 1 selected").click();
  await expect(dialog(page, "Delete objects")).toContainText(
    "You can undo this under “Deleted data” for up to 10 minutes",
  );
  await button(page, "Delete").click();
  await page.getByRole("tab", { name: "Deleted data" }).click();
  await button(page, "Restore a").click();
  await expect(page.getByText("Restored a")).toBeVisible();

  for (const path of ["/olgas/a", "/olgas"]) await api.s3("DELETE", path);
  await page.getByRole("link", { name: "Deleted data" }).click();
  await button(page, "Restore olgas").click();
  await button(page, "Preview").click();
  await button(dialog(page, "Restore olgas"), "Restore").click();
  await expect(dialog(page, "Restore olgas")).toBeHidden();
  expect(await read(api, "/olgas/a")).toBe("a");
});
