// SPDX-License-Identifier: Apache-2.0

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Locator, Page } from "@playwright/test";
import { button, dialog, fillBucket, panel } from "../buckets/helpers";
import { editResponses } from "../support/admin";
import { Api } from "../support/api";
import { expect, test } from "../support/fixtures";
import type { Key, Store } from "../support/store";

function keyOf(user: string): Key {
  return { access_key: user, secret_key: `secret-of-${user}` };
}

async function createUser(store: Store, name: string, fields: object = {}) {
  const users = [{ name, secret: keyOf(name).secret_key, ...fields }];
  await writeFile(join(store.directory, "user.json"), JSON.stringify({ users }));
  await store.ballast("apply", "user.json");
}

function allow(Action: string, Resource: string): string {
  return JSON.stringify({ Version: "2012-10-17", Statement: [{ Effect: "Allow", Action, Resource }] });
}

async function act(page: Page, record: string, action: string) {
  await button(page, `Actions for ${record}`).click();
  await page.getByRole("menuitem", { name: action, exact: true }).click();
}

async function pick(field: Locator, name: string) {
  await field.fill(name);
  await field.page().getByRole("option", { name, exact: true }).click();
}

function combobox(page: Page, name: string): Locator {
  return page.getByRole("combobox", { name, exact: true });
}

function textbox(scope: Page | Locator, name: string): Locator {
  return scope.getByRole("textbox", { name, exact: true });
}

test("a named policy reaches a user through a group, until either is disabled", async ({ page, open, api, store }) => {
  await fillBucket(api, "reports", []);
  await createUser(store, "gail");
  const explain = async () => {
    await page.getByRole("tab", { name: "Explain" }).click();
    await page.getByLabel("Caller").selectOption("user gail");
    await combobox(page, "Operation or action").fill("s3:ListBucket");
    await page.getByLabel("Resource").fill("reports");
    await button(page, "Explain").click();
    return panel(page, "Decision");
  };

  await open("/access/policies");
  await button(page, "Create policy").click();
  await page.getByLabel("Policy name").fill("readonly");
  await page.getByLabel("Policy in JSON").fill(allow("s3:*", "*"));
  await button(page, "Create").click();
  await expect(page.getByRole("alert")).toContainText("is built in");
  await page.getByLabel("Policy in JSON").fill(allow("s3:Fly", "*"));
  await page.getByLabel("Policy name").fill("<b>list</b>");
  await button(page, "Create").click();
  await expect(page.getByRole("alert")).toContainText("s3:Fly");
  await page.getByLabel("Policy in JSON").fill(allow("s3:ListBucket", "arn:aws:s3:::other"));
  await button(page, "Create").click();
  await panel(page, "Policy <b>list</b>").getByLabel("Policy in JSON").fill(allow("s3:ListBucket", "*"));
  await button(page, "Save policy").click();
  await expect(page.getByRole("status")).toHaveText("Saved");

  await page.getByRole("tab", { name: "Groups" }).click();
  await button(page, "Create group").click();
  await pick(combobox(page, "Policies"), "<b>list</b>");
  await page.getByLabel("Group name").fill("auditors");
  await page.keyboard.press("Enter");
  const group = page.getByRole("row", { name: /^auditors/ });
  await button(group, "0 members").click();
  await pick(combobox(page, "Add a member"), "gail");
  await expect(page.getByRole("list", { name: "members" })).toHaveText("gail");
  await button(page.getByRole("dialog"), "Close").click();
  await expect(await explain()).toContainText(/Allowed.*Policy<b>list<\/b>Through groupauditors/);

  await page.getByRole("tab", { name: "Groups" }).click();
  await act(page, "auditors", "Disable");
  await button(dialog(page, "Disable this group?"), "Disable").click();
  await expect(group).toContainText("Disabled");
  await expect(await explain()).toContainText("Denied");

  await open(`/access/policies?${new URLSearchParams({ policy: "<b>list</b>" })}`);
  const deletePolicy = async () => {
    await button(page, "Delete policy").click();
    await button(dialog(page, "Delete this policy?"), "Delete").click();
  };
  await deletePolicy();
  await expect(page.getByRole("alert")).toContainText("attached");
  await button(page, "Detach from auditors").click();
  await pick(combobox(page, "Attach to a user"), "gail");
  await expect(page.getByRole("list", { name: "users" })).toHaveText("gail");
  await expect(await explain()).toContainText("Allowed");

  await page.getByRole("tab", { name: "Users" }).click();
  const user = page.getByRole("row", { name: /^gail/ });
  await expect(user).toContainText(/<b>list<\/b>.*auditors/);
  await act(page, "gail", "Edit");
  await combobox(page, "Groups").press("Backspace");
  await combobox(page, "Policies").press("Backspace");
  await pick(combobox(page, "Policies"), "readwrite");
  await textbox(page, "Requests per second").fill("500");
  await page.getByLabel("Display name").press("Enter");
  await expect(user).toContainText("readwrite");
  await expect(user).toContainText("Rate limited");
  await expect(user).not.toContainText(/list|auditors/);
  await act(page, "gail", "Disable");
  await button(dialog(page, "Disable this user?"), "Disable").click();
  await expect(user).toContainText("Disabled");
  await act(page, "gail", "Enable");
  await expect(user).not.toContainText("Disabled");

  await page.getByRole("tab", { name: "Groups" }).click();
  await act(page, "auditors", "Remove");
  await button(dialog(page, "Remove this group?"), "Remove").click();
  await expect(group).toBeHidden();
  await page.getByRole("tab", { name: "Policies" }).click();
  const link = page.getByRole("link", { name: "policy <b>list</b>" });
  await link.click();
  await deletePolicy();
  await expect(link).toBeHidden();
});

test("a user manages their own keys, and renaming one keeps its policy @full", async ({ page, open, store }) => {
  await createUser(store, "olive", { policies: ["readwrite"], manage_keys: true });
  await createUser(store, "ned");
  await open("/buckets", { key: keyOf("olive") });
  await page.getByRole("link", { name: "My keys" }).click();
  await button(page, "Create key").click();
  await expect(page.getByLabel("Account")).toHaveCount(0);
  await textbox(page, "Name").fill("<i>backup</i>");
  await textbox(page, "Policy").fill(allow("s3:GetObject", "*"));
  await button(page, "Create").click();
  const id = await textbox(page, "Access key").inputValue();
  await button(page, "Done").click();
  const key = page.getByRole("row", { name: id });
  await expect(key).toContainText(/<i>backup<\/i>.*Policy/);
  await expect(page.getByRole("row")).toHaveCount(3);

  await button(page, `Edit ${id}`).click();
  await textbox(page, "Name").fill("restore");
  await button(page, "Save").click();
  await expect(key).toContainText(/restore.*Policy/);
  await button(page, `Disable ${id}`).click();
  await button(dialog(page, "Disable this key?"), "Disable").click();
  await expect(key).toContainText("Disabled");
  await button(page, `Enable ${id}`).click();
  await button(page, `Edit ${id}`).click();
  await textbox(page, "Policy").fill("");
  await button(page, "Save").click();
  await expect(key).toContainText("The user's rights");
  await button(page, `Remove ${id}`).click();
  await button(dialog(page, "Remove this key?"), "Remove").click();
  await expect(key).toBeHidden();

  await open("/keys", { key: keyOf("ned") });
  await expect(page).toHaveURL(/#\/buckets$/);
  await expect(page.getByRole("link", { name: "My keys" })).toHaveCount(0);
});

test("disabling a key lists the keys that it created, and ends them and its login @full", async ({
  page,
  open,
  request,
  store,
}) => {
  const leaked = await store.createKey("--id", "leaked");
  await (await Api.login(request, store, leaked)).admin("CreateKey", { id: "backdoor" });
  await open("/access/keys");
  const created = page.getByRole("row", { name: /^backdoor/ });
  await expect(created).toContainText("with leaked");
  await button(page, "Disable leaked").click();
  await expect(page.getByRole("list", { name: "Keys created with it" })).toContainText("backdoor");
  await button(dialog(page, "Disable this key?"), "Disable").click();
  await expect(created).toContainText("Disabled");
  await button(page, "Enable leaked").click();
  await expect(button(page, "Disable leaked")).toBeVisible();
  expect((await request.get(`${store.url}/api/session`)).status()).toBe(401);
});

test("an administrator who is a user is not offered what needs the store's account @full", async ({
  page,
  open,
  store,
}) => {
  await createUser(store, "ada", { policies: ["consoleAdmin"] });
  await open("/access/keys", { key: keyOf("ada") });
  const keys = panel(page, "Access keys");
  await expect(keys).toContainText("Only the store's own account");
  await expect(keys.getByRole("table")).toContainText("ada");
  await expect(keys.getByRole("table")).not.toContainText("console-test");
  await button(page, "Create key").click();
  await expect(page.getByLabel("Account", { exact: true })).toHaveValue("ada");
  await expect(page.getByRole("option", { name: "own account" })).toHaveCount(0);
  await button(page, "Create").click();
  await button(page, "Done").click();
  await page.getByRole("link", { name: "Disks" }).click();
  await expect(button(page, "Add a machine")).toBeDisabled();
  await expect(page.getByRole("alert")).toHaveCount(0);
});

test("10,000 users are shown a page at a time, and found by a filter @full", async ({ page, open, store }) => {
  await createUser(store, "template");
  await editResponses(page, "ListUsers", (response) => {
    const [real] = response.users;
    if (!real) throw new Error("no user");
    response.users = Array.from({ length: 10_000 }, (_, index) => ({ ...real, name: `user-${index}` }));
    response.users.push({ ...real, name: "from-outside", provider: "company", subject: "1234" });
  });
  const request = page.waitForRequest("**/ListUsers");
  await open("/access/users");
  expect((await request).postDataJSON()).toEqual({ omit_rights: true });
  await expect(page.getByRole("row")).toHaveCount(51);
  await button(page, "Next page").click();
  await expect(panel(page, "Users")).toContainText("51–100 of 10,001");
  await page.getByLabel("Filter users").fill("COMPANY");
  await expect(page.getByRole("row")).toHaveText([/Name/, /from-outside.*OpenID: company/]);

  await page.getByRole("tab", { name: "Policies" }).click();
  await page.getByLabel("Filter names").fill("user-9999");
  await expect(page.getByRole("navigation", { name: "Policies" }).getByRole("link")).toHaveText(["user-9999"]);
  await page.getByRole("tab", { name: "Explain" }).click();
  await pick(combobox(page, "Caller"), "user-9999");
  await expect(combobox(page, "Caller")).toHaveValue("user-9999");
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
