// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, download, fillBucket, panel, read, row, rows, storedKeys } from "./helpers";

test("a bucket is created by keyboard, and can be deleted only once it is empty", async ({ page, open, api }) => {
  await open("/buckets");
  await button(page, "Create bucket").press("Enter");
  const form = dialog(page, "Create a bucket");
  await expect(form.getByLabel("Name")).toBeFocused();
  await page.keyboard.type("not valid\n");
  await expect(form.getByRole("alert")).toContainText(/name/i);
  await form.getByLabel("Name").fill("created ");
  for (const key of ["Tab", "Space", "Shift+Tab", "Enter"]) await page.keyboard.press(key);
  await expect(page.getByText("No objects here")).toBeVisible();
  expect(await read(api, "/created?versioning")).toContain("Enabled");

  for (const content of ["one", "three"]) await api.s3("PUT", "/created/a", content);
  await page.getByRole("heading").getByRole("link", { name: "Buckets" }).click();
  await expect(page.getByRole("row", { name: /^created/ })).toContainText(/Versioned.*1.*8 B/);

  await page.getByRole("link", { name: "created" }).click();
  await page.getByRole("tab", { name: "Settings" }).click();
  const deleteBucket = async () => {
    await button(page, "Delete bucket").click();
    await button(dialog(page, "Delete this bucket?"), "Delete").click();
  };
  await deleteBucket();
  await expect(panel(page, "Delete").getByRole("alert")).toBeVisible();
  await button(page, "Empty bucket").click();
  const emptying = dialog(page, "Delete objects");
  await emptying.getByLabel("Delete all versions permanently").check();
  await expect(button(emptying, "Delete")).toBeDisabled();
  await emptying.getByLabel("Type the bucket's name").fill("created");
  await button(emptying, "Delete").click();
  await expect(page.getByText("Deleted 2 versions")).toBeVisible();
  await deleteBucket();
  await expect(page).toHaveURL(/#\/buckets$/);
  expect(await read(api, "/")).not.toContain("<Name>created<");
});

test("a page takes one listing request, and a directory is searched and deleted @full", async ({ page, open, api }) => {
  const names = Array.from({ length: 105 }, (_, index) => `day-${String(index).padStart(3, "0")}`);
  await fillBucket(api, "paged", [...names.map((name) => `logs/${name}`), "logs2", "other"]);
  await open("/buckets/paged");
  await expect(rows(page)).toHaveText(["logs/", "logs2", "other"]);

  let listings = 0;
  page.on("request", (request) => request.url().includes("list-type") && listings++);
  await row(page, "logs/").click();
  await expect(rows(page)).toHaveText(names.slice(0, 100));
  await button(page, "Next").click();
  await expect(rows(page)).toHaveText(names.slice(100));
  await expect(button(page, "Next")).toBeDisabled();
  expect(listings).toBe(2);
  await page.reload();
  await expect(rows(page)).toHaveText(names.slice(100));
  await button(page, "Previous").click();
  await expect(rows(page)).toHaveCount(100);

  await expect(page.getByRole("searchbox")).toHaveAttribute("placeholder", /press Enter/);
  await page.getByLabel("Kind of search").selectOption("Starts with");
  await page.getByRole("searchbox").fill("day-09");
  await page.keyboard.press("Enter");
  await expect(rows(page)).toHaveText(names.slice(90, 100));

  await page.getByRole("navigation", { name: "Path" }).getByRole("link", { name: "paged" }).click();
  await page.getByLabel("Select logs/").check();
  await page.getByLabel("Select other").check();
  await button(page, "Delete 2 selected").click();
  await button(dialog(page, "Delete objects"), "Delete").click();
  await expect(rows(page)).toHaveText(["logs2"]);
  expect(await storedKeys(api, "paged")).toEqual(["logs2"]);
});

test("the listing waits for neither the session nor the usage @full", async ({ page, open, api }) => {
  await fillBucket(api, "prompt", ["a.txt"]);
  const listed = page.waitForResponse(/list-type/);
  await page.route("**/api/session", (route) => listed.then(() => route.continue()));
  await page.route("**/api/admin/*", () => {});
  await open("/buckets/prompt");
  await expect(rows(page)).toHaveText(["a.txt"]);
});

test("an object is previewed, tagged, located, downloaded and shared", async ({ page, open, api, request }) => {
  const pixel = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";
  const text = `${"é line\n".repeat(30_000)}the end`;
  await fillBucket(api, "objects", []);
  await api.s3("PUT", "/objects/pixel.png", Buffer.from(pixel, "base64"), { "Content-Type": "image/png" });
  await api.s3("PUT", "/objects/a/long.txt", text, { "Content-Type": "text/plain", "x-amz-meta-author": "Ada" });

  await open("/buckets/objects?object=pixel.png");
  await expect(page.getByRole("img", { name: "Preview" })).toHaveJSProperty("naturalWidth", 1);
  await page.keyboard.press("Escape");
  await row(page, "a/").click();
  await row(page, "long.txt").click();
  const drawer = dialog(page, "a/long.txt");
  await expect(drawer.getByRole("definition")).toContainText(["240,007 bytes", "text/plain", "Ada"]);
  expect(await panel(page, "Preview").textContent()).toBe("é line\n".repeat(8192));
  expect(await download(page, button(drawer, "Download"))).toEqual({ name: "long.txt", text });

  await drawer.getByRole("tab", { name: "Tags" }).click();
  await button(drawer, "Add tag").click();
  await drawer.getByLabel("Key of tag 1").fill("team");
  await drawer.getByLabel("Value of tag 1").fill("a b");
  await button(drawer, "Save tags").click();
  await expect(drawer.getByRole("status")).toHaveText("Saved");
  expect(await read(api, "/objects/a/long.txt?tagging")).toContain("<Key>team</Key><Value>a b</Value>");

  await drawer.getByRole("tab", { name: "Placement" }).click();
  for (const disk of ["disk1", "disk2", "disk3"]) await expect(panel(page, "Chunk 1")).toContainText(disk);

  await button(drawer, "Share").click();
  const link = await dialog(page, "Share by link").getByRole("textbox", { name: "Link" }).inputValue();
  expect(await (await request.get(link)).text()).toBe(text);
  await page.keyboard.press("Escape");
  await button(drawer, "Delete").click();
  await button(dialog(page, "Delete objects"), "Delete").click();
  await expect(drawer).toBeHidden();
  expect(await storedKeys(api, "objects")).toEqual(["pixel.png"]);
});
