// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, download, fillBucket, panel, row, rows, storedKeys } from "./helpers";

// Each key, and the names to click to reach it.
const KEYS: [key: string, ...shown: string[]][] = [
  ["<img src=x onerror=alert(1)>", "<img src=x onerror=alert(1)>"],
  [`"quoted" 'and' &amp; ]]>`, `"quoted" 'and' &amp; ]]>`],
  ["100%25 a+b#c?versionId=1", "100%25 a+b#c?versionId=1"],
  ["%/..", "%/", ".."],
  ["../a//./b", "../", "a/", "/", "./", "b"],
  ["/rooted", "/", "rooted"],
  ["  spaces ", "␣␣spaces␣"],
  ["two\r\nlines\u0001", "two⟨CR⟩⟨LF⟩lines⟨U+0001⟩"],
  ["photo\u202egpj.exe\u200f", "photo⟨U+202E⟩gpj.exe⟨U+200F⟩"],
  ["marker/", "marker/", "(directory marker)"],
];

test("unusual names are browsed, downloaded and deleted as they are @full", async ({ page, open, api }) => {
  // These would be hit by a request that trims, decodes or normalizes a key.
  const bystanders = ["spaces", "two\nlines\u0001", "rooted"];
  await fillBucket(api, "names", [...KEYS.map(([key]) => key), ...bystanders]);
  await open("/buckets/names");
  // Without --full, all are listed and deleted, but only some are opened.
  for (const [key, ...shown] of KEYS.filter((_, index) => process.env.BALLAST_FULL || [0, 2, 3, 7].includes(index))) {
    for (const name of shown) await row(page, name).click();
    await expect.poll(() => panel(page, "Preview").textContent()).toBe(key);
    expect((await download(page, button(page.getByRole("dialog"), "Download"))).text).toBe(key);
    await page.keyboard.press("Escape");
    await page.getByRole("navigation", { name: "Path" }).getByRole("link", { name: "names" }).click();
  }

  await page.getByLabel("Select all on this page").check();
  for (const name of ["spaces", "two⟨LF⟩lines⟨U+0001⟩", "rooted"]) {
    await page.getByLabel(`Select ${name}`, { exact: true }).uncheck();
  }
  await button(page, `Delete ${KEYS.length} selected`).click();
  await button(dialog(page, "Delete objects"), "Delete").click();
  await expect(rows(page)).toHaveCount(bystanders.length);
  expect(await storedKeys(api, "names")).toEqual(bystanders.toSorted());
});

// The fixture fails the test if one of the scripts opens its dialog.
test("HTML and SVG objects are shown as text, and their scripts do not run", async ({ page, open, api }) => {
  const documents = [
    ["page.html", "text/html", "<h1>Title</h1><script>alert(1)</script>"],
    ["image.svg", "image/svg+xml", '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(2)"/>'],
  ] as const;
  await fillBucket(api, "markup", []);
  for (const [key, type, content] of documents)
    await api.s3("PUT", `/markup/${key}`, content, { "Content-Type": type });
  await open("/buckets/markup");
  for (const [key, , content] of documents) {
    await row(page, key).click();
    await expect(panel(page, "Preview")).toHaveText(content);
    await expect(panel(page, "Preview").locator("*")).toHaveCount(0);
    expect(await download(page, button(dialog(page, key), "Download"))).toEqual({ name: key, text: content });
    await page.keyboard.press("Escape");
  }
});
