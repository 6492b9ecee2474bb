// SPDX-License-Identifier: Apache-2.0

import { button, dialog, fillBucket, panel, rows } from "../buckets/helpers";
import { expect, test } from "../support/fixtures";

test("a new user gets a bucket and a key, whose secret is shown once", async ({ page, open, api, store }) => {
  await fillBucket(api, "assigned", ["a.txt"]);
  await open("/access");
  await button(page, "Create user").click();
  await page.getByLabel("User name").fill("uma");
  await page.getByLabel("Display name").fill("<i>Uma</i>");
  await page.keyboard.press("Enter");
  const user = page.getByRole("row", { name: /^uma/ });
  await expect(user).toContainText("<i>Uma</i>");
  const act = async (name: string) => {
    await button(page, "Actions for uma").click();
    await page.getByRole("menuitem", { name, exact: true }).click();
  };

  await act("Assign a bucket");
  await page.getByRole("combobox", { name: "Bucket" }).selectOption("assigned");
  await button(page, "Assign").click();
  await expect(user).toContainText("assigned");

  await act("Create key");
  await page.getByLabel("Expires").fill("2001-01-01");
  await button(page, "Create").click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("Expires must be in the future");
  await page.getByLabel("Expires").fill("90d");
  await page.getByLabel("Read-only").check();
  await button(page, "Create").click();
  const value = (name: string) => page.getByRole("textbox", { name }).inputValue();
  const key = { access_key: await value("Access key"), secret_key: await value("Secret key") };
  await expect(button(page.getByRole("dialog"), "Close")).toHaveCount(0);
  await page.keyboard.press("Escape");
  await page.mouse.click(5, 5);
  expect(await value("Secret key")).toBe(key.secret_key);
  await button(page, "Done").click();
  await page.getByRole("tab", { name: "Keys" }).click();
  await expect(page.getByRole("row", { name: key.access_key })).toContainText(/uma.*Read-only/);
  await expect.poll(() => page.content()).not.toContain(key.secret_key);

  await open("/buckets/assigned", { key });
  await expect(rows(page)).toHaveText(["a.txt"]);

  await open("/access/keys");
  await button(page, `Remove ${key.access_key}`).click();
  await button(dialog(page, "Remove this key?"), "Remove").click();
  await expect(page.getByRole("row", { name: key.access_key })).toBeHidden();
  await page.getByRole("tab", { name: "Users" }).click();
  const remove = async () => {
    await act("Remove");
    await button(dialog(page, "Remove this user?"), "Remove").click();
  };
  await remove();
  await expect(panel(page, "Users").getByRole("alert")).toContainText("assigned");
  await act("Reassign a bucket");
  await button(page, "Assign").click();
  await remove();
  await expect(user).toBeHidden();
  expect(JSON.stringify(await store.ballast("user", "list"))).not.toContain('"uma"');
});

test("a user's policy is validated and saved, and the explainer names its statement @full", async ({
  page,
  open,
  api,
  store,
}) => {
  await fillBucket(api, "home", []);
  await store.ballast("user", "create", "paul");
  await open("/access/users");
  await page.getByRole("row", { name: /^paul/ }).getByRole("link", { name: "No policy" }).click();
  const Statement = { Effect: "Allow", Action: "s3:Fly", Resource: "*" };
  await page.getByLabel("Policy in JSON").fill(JSON.stringify({ Version: "2012-10-17", Statement }));
  await button(page, "Save policy").click();
  await expect(page.getByRole("alert")).toContainText("s3:Fly");
  await page.getByLabel("Policy in JSON").fill("");
  await button(page, "Examples").click();
  await page.getByRole("menuitem", { name: "Own directory" }).click();
  await button(page, "Save policy").click();
  await expect(page.getByRole("status")).toHaveText("Saved");

  await page.getByRole("tab", { name: "Explain" }).click();
  await page.getByLabel("Caller").selectOption("paul");
  await page.getByRole("combobox", { name: "Operation or action" }).fill("s3:ListBucket");
  await page.getByLabel("Resource").fill("home");
  await button(page, "Explain").click();
  await expect(panel(page, "Decision")).toContainText("Denied");
  await page.getByLabel("Condition keys").fill("s3:prefix=paul/");
  await button(page, "Explain").click();
  await expect(panel(page, "Decision")).toContainText(/Allowed.*statement 2 \(OwnListing\)/);
  await page.getByLabel("Version id").fill("not a version");
  await button(page, "Explain").click();
  await expect(panel(page, "Decision")).toContainText("Version id is not a version id");

  await page.goBack();
  await button(page, "Remove policy").click();
  await button(dialog(page, "Remove this policy?"), "Remove").click();
  await expect(page.getByLabel("Policy in JSON")).toHaveValue("");
  expect((await store.ballast("user", "list")).flat()).toContainEqual(
    expect.objectContaining({ name: "paul", has_policy: false }),
  );
});
