// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, panel, read, storedKeys } from "./helpers";

const VERSIONED = { "x-amz-bucket-object-lock-enabled": "true" };

test.use({ viewport: { width: 375, height: 800 }, timezoneId: "Asia/Tokyo" });

test("delete markers and undo entries are one list, which fits a phone @full", async ({ page, open, api }) => {
  await fillBucket(api, "bin", ["d/marked", "d/present", "outside"], VERSIONED);
  const version = (await api.s3("PUT", "/bin/d/erased", "erased")).headers()["x-amz-version-id"];
  for (const key of [`d/erased?versionId=${version}`, "d/marked", "outside"]) await api.s3("DELETE", `/bin/${key}`);
  await open("/buckets/bin/deleted?prefix=d/");
  const rows = panel(page, "Deleted objects").getByRole("listitem");
  await expect(rows).toHaveText([/^d.erased.*GMT\+9 · 6 B/, /^d.marked.*GMT\+9 · delete marker/]);
  await expect(page.getByLabel("Time (GMT+9)")).toBeVisible();

  await button(page, "Restore d/marked").click();
  await button(page, "Restore d/erased").click();
  await expect(rows).toHaveText([/^d.erased restored/]);
  expect((await rows.boundingBox())?.height).toBeLessThan(64);
  expect([await read(api, "/bin/d/marked"), await read(api, "/bin/d/erased")]).toEqual(["d/marked", "erased"]);
});

test("a key without administrative rights pages through markers, restores and purges @full", async ({
  page,
  open,
  api,
  store,
}) => {
  const keys = Array.from({ length: 52 }, (_, index) => `k${10 + index}`);
  await fillBucket(api, "many-gone", keys, VERSIONED);
  for (const key of keys) await api.s3("DELETE", `/many-gone/${key}`);
  await open("/buckets/many-gone/deleted", { key: await store.createKey("--bucket", "many-gone") });
  const names = panel(page, "Deleted objects").getByRole("link");
  await button(page, "Look for more").click();
  await expect(names).toHaveText(keys);
  await page.getByLabel("Filter by prefix").pressSequentially("k6");
  await expect(names).toHaveText(["k60", "k61"]);

  await api.s3("PUT", "/many-gone/k60", "newer");
  await button(page, "Restore k60").click();
  await expect(page.getByText("is no longer deleted")).toBeVisible();
  await button(page, "Restore k61").click();
  await expect(names).toHaveCount(0);
  expect(await read(api, "/many-gone/k60")).toBe("newer");

  await page.getByLabel("Filter by prefix").fill("k5");
  await page.getByRole("button", { name: "Purge 10 objects" }).click();
  await api.s3("PUT", "/many-gone/k59", "newer");
  await button(dialog(page, "Delete objects"), "Delete").click();
  await expect(dialog(page, "Delete objects")).toBeHidden();
  expect(await read(api, "/many-gone?versions&prefix=k50")).not.toContain("<Key>");
  expect(await storedKeys(api, "many-gone")).toEqual(["k59", "k60", "k61"]);
});
