// SPDX-License-Identifier: Apache-2.0

import { execFileSync } from "node:child_process";
import type { Page } from "@playwright/test";
import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, read, row, rows, storedKeys, target } from "./helpers";

async function press(page: Page, ...keys: string[]) {
  for (const key of keys) await page.keyboard.press(key);
}

/** Presses Tab until the control with this name has the focus. */
async function tabTo(page: Page, name: string, key = "Tab") {
  const focused = () => page.evaluate(() => document.activeElement?.ariaLabel ?? document.activeElement?.textContent);
  for (let presses = 0; (await focused())?.trim() !== name; presses++) {
    expect(presses, `${name} is reached`).toBeLessThan(40);
    await page.keyboard.press(key);
  }
}

test("files are renamed, moved, found and downloaded by keyboard alone", async ({ page, open, api }) => {
  await fillBucket(api, "desk", ["docs/a.txt"]);
  const attributes = {
    "Content-Type": "text/csv",
    "x-amz-meta-author": "Ada",
    "x-amz-tagging": "team=red",
    "x-amz-server-side-encryption": "AES256",
  };
  for (const key of ["old.csv", "docs/sub/Été-13377.txt"]) await api.s3("PUT", target("desk", key), "1,2", attributes);
  await api.s3("PUT", "/desk/done/docs/a.txt", "earlier");
  await open("/buckets/desk");
  await expect(rows(page)).toHaveText(["docs/", "done/", "old.csv"]);

  await tabTo(page, "Select docs/");
  await press(page, "End", "F2");
  await expect(dialog(page, "Rename").getByLabel("Name")).toBeFocused();
  await page.keyboard.type("new\n");
  await expect(rows(page)).toHaveText(["docs/", "done/", "new.csv"]);
  await expect(page.getByRole("dialog")).toBeHidden();
  await expect(row(page, "new.csv")).toBeFocused();

  await tabTo(page, "Select docs/", "Shift+Tab");
  await press(page, "Space");
  await tabTo(page, "Move", "Shift+Tab");
  await press(page, "Enter");
  const move = dialog(page, "Move");
  await expect(move.getByLabel("To directory")).toBeFocused();
  await page.keyboard.type("docs/sub\n");
  await expect(move.getByRole("alert")).toContainText("cannot be put into itself");
  await press(page, "Control+a");
  await page.keyboard.type("done\n");
  await expect(button(move, "Do not merge")).toBeFocused();
  await press(page, "Tab", "Enter");
  await expect(button(move, "Skip")).toBeFocused();
  const [skip, clip] = [button(move, "Skip"), move.locator(".mantine-Alert-message")];
  const room = ((await skip.boundingBox())?.x ?? 0) - ((await clip.boundingBox())?.x ?? 0);
  expect(room, "room for the focus ring").toBeGreaterThan(3);
  expect([await read(api, "/desk/docs/a.txt"), await read(api, "/desk/done/docs/a.txt")]).toEqual([
    "docs/a.txt",
    "earlier",
  ]);
  await press(page, "Tab", "Enter");
  await expect(move).toBeHidden();
  await expect(row(page, "done/")).toBeFocused();
  expect(await storedKeys(api, "desk")).toEqual(["done/docs/a.txt", "done/docs/sub/Été-13377.txt", "new.csv"]);
  expect(await read(api, "/desk/done/docs/a.txt")).toBe("docs/a.txt");
  for (const path of ["/desk/new.csv", target("desk", "done/docs/sub/Été-13377.txt")]) {
    expect((await api.s3("HEAD", path)).headers()).toMatchObject({
      "x-ballast-content-type": "text/csv",
      "x-amz-meta-author": "Ada",
      "x-amz-server-side-encryption": "AES256",
    });
    expect(await read(api, `${path}?tagging`)).toContain("<Key>team</Key><Value>red</Value>");
  }

  await tabTo(page, "Search", "Shift+Tab");
  await page.keyboard.type("éTÉ-133\n");
  await expect(rows(page)).toHaveText(["done/docs/sub/Été-13377.txt"]);
  await press(page, "Control+a");
  await page.keyboard.type("OCS\n");
  await expect(rows(page)).toHaveText(["done/docs/"]);
  await tabTo(page, "Download done/docs/");
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Enter")]);
  expect(file.suggestedFilename()).toBe("docs.zip");
  const script = "import sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); print(*z.namelist(), z.testzip())";
  const content = execFileSync("python3", ["-X", "utf8", "-c", script, await file.path()], { encoding: "utf8" });
  expect(content).toBe("docs/a.txt docs/sub/Été-13377.txt None\n");
});

test("a name is not shared with a directory, and is found in any letter case", async ({ page, open, api }) => {
  await fillBucket(api, "cases", ["dir/a", "dir/file/b", "file", "Straße", "οδοσήμανση"]);
  await open("/buckets/cases");
  for (const [from, to, kind] of [
    ["file", "dir", "a directory"],
    ["dir/", "file", "an object"],
  ] as const) {
    await row(page, from).press("F2");
    await dialog(page, "Rename").getByLabel("Name").fill(to);
    await press(page, "Enter");
    await expect(dialog(page, "Rename").getByRole("alert")).toContainText(`has ${kind} of this name`);
    await button(dialog(page, "Rename"), "Cancel").click();
    await expect(page.getByRole("dialog")).toBeHidden();
  }
  for (const name of ["Straße", "file"]) await page.getByLabel(`Select ${name}`).check();
  await button(page, "Move").click();
  await page.getByLabel("To directory").fill("dir");
  await press(page, "Enter");
  await expect(dialog(page, "Move").getByRole("alert")).toContainText("has a directory of this name: dir/file");
  await button(dialog(page, "Move"), "Cancel").click();
  await expect(page.getByRole("dialog")).toBeHidden();
  await page.getByLabel("Select Straße").uncheck();
  await row(page, "file").press("Delete");
  await button(dialog(page, "Delete objects"), "Delete").press("Enter");
  await expect(row(page, "οδοσήμανση")).toBeFocused();

  for (const [text, name] of Object.entries({ STRASSE: "Straße", ΟΔΟΣ: "οδοσήμανση" })) {
    await page.getByRole("searchbox").fill(text);
    await press(page, "Enter");
    await expect(rows(page)).toHaveText([name]);
  }
});

test("a move deletes only what it has copied, and what is unchanged", async ({ page, open, api }) => {
  await fillBucket(api, "careful", ["a/a/a/x", "a/a/x", "a/a/changed", "a/a/refused"]);
  await page.route(
    (url) => /delete|refused/.test(url.search),
    async (route) => {
      const request = route.request();
      const body = "<Error><Code>AccessDenied</Code><Message>no</Message></Error>";
      if (request.method() === "PUT" && request.url().includes("refused")) return route.fulfill({ status: 403, body });
      if (request.method() === "POST") await api.s3("PUT", "/careful/a/a/changed", "newer");
      await route.continue();
    },
  );
  await open("/buckets/careful?prefix=a/");
  await page.getByLabel("Select a/").check();
  await button(page, "Move").click();
  const move = dialog(page, "Move");
  await button(move, "Up").click();
  await button(move, "Move").click();
  await button(move, "Merge").click();
  await expect(move.getByRole("alert")).toContainText("3 objects could not be moved");
  await expect(move.getByRole("status")).toHaveText("1 moved");
  expect(await storedKeys(api, "careful")).toEqual(["a/a/a/x", "a/a/changed", "a/a/refused", "a/changed", "a/x"]);
  expect([await read(api, "/careful/a/a/changed"), await read(api, "/careful/a/x")]).toEqual(["newer", "a/a/x"]);
});

// The fixture fails the test if the document's script opens its dialog.
test("PDFs and pictures are shown whatever their type, and run no script", async ({ page, open, api }) => {
  // A red square in the fax encoding of scanners, whose decoder is WebAssembly.
  const scan = "/IM true /W 8 /H 8 /D [1 0] /F [/AHx /CCF] /DP [null <</K -1 /Columns 8 /Rows 8>>] ID FF001001>";
  const drawing = `1 0 0 rg 100 0 0 100 0 0 cm BI ${scan} EI`;
  const pdf = `%PDF-1.4
1 0 obj <</Type/Catalog /Pages 2 0 R /OpenAction <</S/JavaScript /JS (app.alert(1))>>>> endobj
2 0 obj <</Type/Pages /Kids [3 0 R 4 0 R] /Count 2 /MediaBox [0 0 100 100]>> endobj
3 0 obj <</Type/Page /Parent 2 0 R>> endobj
4 0 obj <</Type/Page /Parent 2 0 R /Contents 5 0 R>> endobj
5 0 obj <</Length ${drawing.length}>> stream
${drawing}
endstream endobj
trailer <</Root 1 0 R>>`;
  const pixel = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";
  await fillBucket(api, "shown", []);
  for (const [key, content] of Object.entries({ paper: Buffer.from(pdf), picture: Buffer.from(pixel, "base64") }))
    await api.s3("PUT", `/shown/${key}`, content, { "Content-Type": "application/octet-stream" });
  await open("/buckets/shown?object=paper");
  await button(page, "next page").click();
  const color = await page
    .getByRole("img", { name: "Preview of page 2" })
    .evaluate((canvas: HTMLCanvasElement) => [...(canvas.getContext("2d")?.getImageData(9, 9, 1, 1).data ?? [])]);
  expect(color).toEqual([255, 0, 0, 255]);
  await page.keyboard.press("Escape");
  await row(page, "picture").click();
  await expect(page.getByRole("img", { name: "Preview" })).toHaveJSProperty("naturalWidth", 1);
});

test("a search is stopped and continued, and its results are copied or fail to download @full", async ({
  page,
  open,
  api,
}) => {
  await fillBucket(api, "haystack", ["d/Needle/1", "d/Needle/2", "d/hay", "e/needle.txt"]);
  await fillBucket(api, "pincushion", []);
  // Pages of one object, of which the third waits.
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  let pages = 0;
  await page.route(/max-keys%3D1000/, async (route) => {
    if (++pages === 3) await released;
    await route.continue({ url: route.request().url().replace("max-keys%3D1000", "max-keys%3D1") });
  });
  await open("/buckets/haystack?search=needle");
  await expect(page.getByText("Objects searched: 2 of 4")).toBeVisible();
  await button(page, "Stop").click();
  release();
  await expect(page.getByRole("status")).toHaveText("Paused: 1 result");
  await button(page, "Continue").click();
  await expect(page.getByRole("status")).toHaveText("Finished: 2 results");
  await expect(rows(page)).toHaveText(["d/Needle/", "e/needle.txt"]);

  await page.getByLabel("Select all on this page").check();
  await button(page, "Copy").click();
  await page.getByLabel("To bucket").fill("pincushion");
  await page.getByLabel("To directory").fill("");
  await button(dialog(page, "Copy"), "Copy").click();
  await expect(page.getByText("3 objects copied")).toBeVisible();
  expect(await storedKeys(api, "pincushion")).toEqual(["Needle/1", "Needle/2", "needle.txt"]);

  await expect(page.getByRole("status")).toHaveText("Finished: 2 results");
  await api.s3("DELETE", "/haystack/e/needle.txt");
  await page.getByLabel("Select all on this page").check();
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Download").click()]);
  expect(await file.failure()).not.toBeNull();
  await expect(page.getByRole("alert").filter({ hasText: "haystack.zip is incomplete" })).toContainText("e/needle.txt");
});

test("leaving a page closes its dialog, and asks about unsaved input @full", async ({ page, open, api }) => {
  await fillBucket(api, "left", ["dir/a"]);
  await open("/buckets/left");
  await button(page, "New directory").click();
  await dialog(page, "New directory").getByLabel("Name").fill("empty ");
  await page.keyboard.press("Enter");
  await row(page, "empty/").click();
  await expect(page.getByText("No objects here")).toBeVisible();
  await page.goBack();
  await row(page, "dir/").click();
  await row(page, "a").press("Delete");
  await expect(dialog(page, "Delete objects")).toBeVisible();
  await page.goBack();
  await expect(dialog(page, "Delete objects")).toBeHidden();

  await page.getByRole("tab", { name: "Settings" }).click();
  await page.getByLabel("Policy in JSON").fill("unsaved");
  await page.goBack();
  await button(dialog(page, "Leave this page?"), "Stay").click();
  await expect(page).toHaveURL(/settings$/);
  await expect(page.getByLabel("Policy in JSON")).toHaveValue("unsaved");
  await page.getByRole("tab", { name: "Objects" }).click();
  await button(dialog(page, "Leave this page?"), "Leave").click();
  await expect(rows(page)).toHaveText(["dir/", "empty/"]);

  await open("/buckets/never-created");
  await expect(page.getByText("This bucket does not exist")).toBeVisible();
  await expect(button(page, "Upload files")).toBeHidden();
});
