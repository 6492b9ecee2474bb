// SPDX-License-Identifier: Apache-2.0

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "../support/fixtures";
import { button, createKey, dialog, download, fillBucket, panel, row, rows, storedKeys } from "./helpers";

test("a user who may not write, and reads only one prefix, reaches it, and is told what is denied", async ({
  page,
  open,
  api,
  store,
}) => {
  await fillBucket(api, "homes", ["rita/notes.txt", "other/private.txt"]);
  await store.ballast("user", "create", "rita");
  const Condition = { StringLike: { "s3:prefix": "rita/*" } };
  const Statement = [
    { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::homes/rita/*" },
    { Effect: "Allow", Action: "s3:DeleteObject", Resource: "arn:aws:s3:::homes/rita/tmp/*" },
    { Effect: "Allow", Action: "s3:ListBucket", Resource: "arn:aws:s3:::homes", Condition },
  ];
  await writeFile(join(store.directory, "rita.json"), JSON.stringify({ Version: "2012-10-17", Statement }));
  await store.ballast("policy", "set", "--user", "rita", "rita.json");
  let adminCalls = 0;
  page.on("request", (request) => request.url().includes("/api/admin/") && adminCalls++);
  await open("/buckets", { key: await createKey(store, "--user", "rita") });

  await expect(page.getByRole("navigation", { name: "Main" })).toContainText("ritaUser");
  await expect(button(page, "Create bucket")).toBeHidden();
  await page.getByLabel("Bucket and prefix").fill("homes/rita/");
  await button(page, "Open").click();
  expect((await download(page, button(page, "Download notes.txt"))).text).toBe("rita/notes.txt");
  await page.getByRole("navigation", { name: "Path" }).getByRole("link", { name: "homes" }).click();
  await expect(page.getByText("Your access key may not list this prefix")).toBeVisible();
  await page.getByRole("searchbox").fill("rita/");
  await page.keyboard.press("Enter");
  await expect(rows(page)).toHaveText(["notes.txt"]);

  await row(page, "notes.txt").click();
  await expect(panel(page, "Preview")).toHaveText("rita/notes.txt");
  await expect(page.getByRole("tab", { name: "Placement" })).toBeHidden();
  await expect(button(page, "Delete")).toBeVisible();
  await expect(page.getByRole("button", { name: /^(Upload|Rename|New directory)/ })).toHaveCount(0);
  await button(page, "Copy").click();
  await expect(page.getByLabel("To bucket")).toBeFocused();
  await expect(page.getByLabel("To bucket")).toHaveValue("");
  await button(dialog(page, "Copy"), "Cancel").click();
  await expect(dialog(page, "Copy")).toBeHidden();
  await button(page, "Delete").click();
  await button(dialog(page, "Delete objects"), "Delete").click();
  await expect(dialog(page, "Delete objects").getByRole("alert")).toContainText("rita/notes.txt: Access denied");
  await button(dialog(page, "Delete objects"), "Cancel").click();
  expect(await storedKeys(api, "homes")).toEqual(["other/private.txt", "rita/notes.txt"]);

  await page.goto(`${store.url}/#/buckets/homes?object=other/private.txt`);
  await expect(dialog(page, "other/private.txt").getByRole("alert")).toContainText("needs s3:GetObject");
  await page.goto(`${store.url}/#/buckets/homes/settings`);
  await expect(panel(page, "Bucket policy").getByRole("alert")).toContainText("Access denied");
  await page.getByRole("tab", { name: "Deleted data" }).click();
  await expect(panel(page, "Deleted objects")).toContainText("owner or an administrator can restore deleted objects");
  await expect(panel(page, "Earlier state")).toBeHidden();
  await page.goto(`${store.url}/#/buckets/never-created`);
  await expect(page.getByText("An administrator can restore a deleted bucket")).toBeVisible();
  expect(adminCalls).toBe(0);
});

test("a user is offered to save only the settings that they may change", async ({ page, open, api, store }) => {
  await fillBucket(api, "team", ["a.txt"]);
  await store.ballast("user", "create", "tom");
  const Action = ["s3:Get*", "s3:List*", "s3:PutLifecycleConfiguration"];
  const Statement = [{ Effect: "Allow", Action, Resource: "arn:aws:s3:::team*" }];
  await writeFile(join(store.directory, "tom.json"), JSON.stringify({ Version: "2012-10-17", Statement }));
  await store.ballast("policy", "set", "--user", "tom", "tom.json");
  await open("/buckets/team/settings", { key: await createKey(store, "--user", "tom") });
  await expect(page.getByLabel("Policy in JSON")).not.toBeEditable();
  await expect(page.getByRole("button", { name: /^(Delete|Save|Remove|Add|Empty)/ })).toHaveAccessibleName(/lifecycle/);
});

test("a read-only key sees usage and keys, and is offered no changes @full", async ({ page, open, api, store }) => {
  await fillBucket(api, "viewed", ["a.txt"]);
  await open("/buckets/viewed", { key: await createKey(store, "--read-only") });
  const changes = page.getByRole("button", { name: /^(Upload|Delete|Save|Create|Remove|Add|Empty)/ });
  await expect(page.getByText("1 object · 5 B")).toBeVisible();
  await expect(rows(page)).toHaveText(["a.txt"]);
  await expect(changes).toHaveCount(0);
  await page.getByRole("tab", { name: "Settings" }).click();
  await expect(page.getByLabel("Policy in JSON")).not.toBeEditable();
  await expect(changes).toHaveCount(0);
  await page.goto(`${store.url}/#/access/keys`);
  await expect(page.getByRole("row", { name: "This session" })).toContainText("Read-only");
  await expect(changes).toHaveCount(0);
});
