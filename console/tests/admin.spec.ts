// SPDX-License-Identifier: Apache-2.0

import { readFile } from "node:fs/promises";
import { copyWordings } from "../src/buckets/object/copyState";
import { button, fillBucket, panel } from "./buckets/helpers";
import { editResponses } from "./support/admin";
import { expect, test } from "./support/fixtures";

test("the states of copies have the wording of ballast explain", async () => {
  const source = await readFile(new URL("../../client/health/findings.cc", import.meta.url), "utf8");
  const rows = [...source.matchAll(/CopyWording\{([^}]*)\}/g)].map(([, row]) => JSON.parse(`[${row}]`));
  expect(copyWordings).toEqual(rows);
});

test("a stream that fails or breaks off after a result is an error", async ({ page, open }) => {
  const waiting = `${JSON.stringify({ result: { waiting: "for a heartbeat" } })}\n`;
  const error = { code: "FAILED_PRECONDITION", reason: "UNSPECIFIED", text: "it holds the last copy" };
  let body = `${waiting}${JSON.stringify({ error })}\n`;
  await page.route("**/api/admin/RemoveServers", (route) => route.fulfill({ body }));
  await open("/disks");
  await page.getByRole("link", { name: /disk3: healthy/ }).click();
  await button(page, "Remove").click();
  await button(page, "Remove disk").click();
  const alert = page.getByRole("alert", { name: "Not removed" });
  await expect(alert).toContainText(error.text);

  body = `${waiting}{"do`;
  await button(page, "Remove disk").click();
  await expect(alert).toContainText("The connection to the server was lost");
  await expect(page.getByLabel("Remove it even if data is lost")).toBeHidden();
});

test("the warnings of responses are shown", async ({ page, open, api, store }) => {
  await fillBucket(api, "published", []);
  await api.s3("PUT", "/published?acl", undefined, { "x-amz-acl": "public-read" });
  await store.ballast("user", "create", "wanda");
  await open("/access/users");
  await button(page, "Actions for wanda").click();
  await page.getByRole("menuitem", { name: "Assign a bucket", exact: true }).click();
  await page.getByRole("combobox", { name: "Bucket" }).selectOption("published");
  await button(page, "Assign").click();
  await expect(page.getByRole("alert")).toContainText("The bucket is public");

  await open("/access/policies?user=wanda");
  const Statement = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::published" };
  await page.getByLabel("Policy in JSON").fill(JSON.stringify({ Version: "2012-10-17", Statement }));
  await button(page, "Save policy").click();
  await expect(page.getByRole("status")).toHaveText("Saved");
  await expect(page.getByRole("alert")).toContainText(/statement 1/i);

  await editResponses(page, "ListMigrations", ({ warnings }) => warnings.push("group 2 does not respond"));
  await open("/groups");
  await expect(panel(page, "Migrations")).toContainText("Group 2 does not respond");
  await expect(panel(page, "Migrations")).not.toContainText("No shard is migrating");
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
