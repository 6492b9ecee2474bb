// SPDX-License-Identifier: Apache-2.0

import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import type { Locator, Page, Route } from "@playwright/test";
import { expect, test } from "../support/fixtures";
import { rootKey } from "../support/store";
import { button, fillBucket, panel, read, rows, storedKeys } from "./helpers";

// Just over one part.
const large = randomBytes(17 * 1024 * 1024);

/** Returns its path. */
async function makeFile(name: string, content: string | Buffer): Promise<string> {
  const path = test.info().outputPath(name);
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, content);
  return path;
}

async function choose(page: Page, trigger: Locator, paths: string | string[]) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), trigger.click()]);
  await chooser.setFiles(paths);
}

/** A drag from the file manager. Events that a script makes cannot contain directories. */
async function drop(page: Page, files: string[]) {
  const browser = await page.context().newCDPSession(page);
  const drag = { x: 600, y: 400, data: { items: [], files, dragOperationsMask: 1 } };
  await browser.send("Input.dispatchDragEvent", { type: "dragEnter", ...drag });
  await expect(page.locator(".mantine-DropzoneFullScreen-fullScreen")).toHaveCSS("opacity", "1");
  await browser.send("Input.dispatchDragEvent", { type: "dragOver", ...drag });
  await browser.send("Input.dispatchDragEvent", { type: "drop", ...drag });
}

function isPart(url: URL, number: number): boolean {
  return url.searchParams.get("target")?.endsWith(`partNumber=${number}`) ?? false;
}

test("files and directories are uploaded by buttons and by drag and drop", async ({ page, open, api }) => {
  const note = await makeFile("<b>50% + #1?.txt", "note");
  const empty = await makeFile("empty", "");
  const chosen = dirname(dirname(await makeFile("chosen/sub/a.txt", "a")));
  const dropped = dirname(dirname(await makeFile("dropped/sub/b.txt", "b")));
  await mkdir(`${dropped}/void`);
  await fillBucket(api, "uploads", []);
  await open("/buckets/uploads?prefix=in/");

  await choose(page, button(page, "Upload files"), note);
  await choose(page, button(page, "Upload directory"), chosen);
  await drop(page, [dropped, empty]);
  await expect(rows(page)).toHaveText(["chosen/", "dropped/", "<b>50% + #1?.txt", "empty"]);
  expect(await storedKeys(api, "uploads")).toEqual([
    "in/<b>50% + #1?.txt",
    "in/chosen/sub/a.txt",
    "in/dropped/sub/b.txt",
    "in/dropped/void/",
    "in/empty",
  ]);
  const stored = await api.s3("GET", "/uploads/in/dropped/sub/b.txt");
  expect([await stored.text(), stored.headers()["x-ballast-content-type"]]).toEqual(["b", "text/plain"]);
});

test("a failed multipart upload resumes with the missing part, and continues on other pages @full", async ({
  page,
  open,
  api,
}) => {
  await fillBucket(api, "resumed", []);
  await open("/buckets/resumed");
  let firstParts = 0;
  page.on("request", (request) => isPart(new URL(request.url()), 1) && firstParts++);
  let onSecondPart = (route: Route): unknown => route.abort();
  await page.route(
    (url) => isPart(url, 2),
    (route) => onSecondPart(route),
  );

  await choose(page, button(page, "Upload files"), await makeFile("large.bin", large));
  const uploads = panel(page, "Uploads");
  await expect(uploads).toContainText("1 upload failed16.0 MiB of 17.0 MiB");
  const held = new Promise<Route>((resolve) => {
    onSecondPart = resolve;
  });
  await button(uploads, "Retry").click();
  await page.getByRole("link", { name: "Access" }).click();
  await expect(uploads).toBeHidden();
  await (await held).continue();

  await expect.poll(() => storedKeys(api, "resumed")).toEqual(["large.bin"]);
  expect((await (await api.s3("GET", "/resumed/large.bin")).body()).equals(large)).toBe(true);
  expect(firstParts).toBe(1);
  await page.goBack();
  await expect(uploads.getByRole("status")).toHaveText("Uploaded 1 file");
});

test("uploads that outlast their session are counted, and continue after the next login @full", async ({
  page,
  open,
  api,
}) => {
  await fillBucket(api, "outlasting", []);
  await open("/buckets/outlasting");
  const names = ["a", "b", "c", "d", "e"];
  const paths = await Promise.all(names.map((name) => makeFile(name, name)));
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Upload files").click()]);
  await page.context().clearCookies();
  await chooser.setFiles(paths);
  await expect(page.getByRole("alert", { name: "5 files not uploaded yet" })).toBeVisible();
  await page.getByLabel("Access key").fill(rootKey.access_key);
  await page.getByLabel("Secret key").fill(rootKey.secret_key);
  await button(page, "Log in").click();
  await expect(panel(page, "Uploads").getByRole("status")).toHaveText("Uploaded 5 files");
  expect(await storedKeys(api, "outlasting")).toEqual(names);
});

test("canceling aborts the multipart upload @full", async ({ page, open, api }) => {
  await fillBucket(api, "canceled", []);
  await open("/buckets/canceled");
  await page.route(
    (url) => isPart(url, 1),
    () => {},
  );
  await choose(page, button(page, "Upload files"), await makeFile("large.bin", large));
  await expect(panel(page, "Uploads")).toContainText("1.0 MiB of 17.0 MiB");
  expect(await read(api, "/canceled?uploads")).toContain("large.bin");

  await button(page, "Cancel large.bin").click();
  await expect.poll(() => read(api, "/canceled?uploads")).not.toContain("large.bin");
  expect(await storedKeys(api, "canceled")).toEqual([]);
});

test("an upload over the quota shows the reason and leaves no parts @full", async ({ page, open, api, store }) => {
  await fillBucket(api, "limited", []);
  await store.ballast("bucket", "quota", "limited", "1");
  // The endpoint learns of the quota within a second.
  const probe = () => api.s3("PUT", "/limited/probe", "too much").then(() => "stored", String);
  await expect.poll(probe).toContain("403 Forbidden");
  await open("/buckets/limited");
  await choose(page, button(page, "Upload files"), await makeFile("large.bin", large));
  await expect(panel(page, "Uploads")).toContainText(/1 upload failed.*quota/i);
  expect(await read(api, "/limited?uploads")).not.toContain("large.bin");
});
