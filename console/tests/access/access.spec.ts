// SPDX-License-Identifier: Apache-2.0

import { button, dialog, fillBucket, panel, rows } from "../buckets/helpers";
import { expect, test } from "../support/fixtures";
import { rootKey } from "../support/store";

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
  await expect(panel(page, "Decision")).not.toContainText("Denied");
  await button(page, "Explain").click();
  await expect(panel(page, "Decision")).toContainText(/Allowed.*statement 2 \(OwnListing\)/);
  await page.getByRole("combobox", { name: "Operation or action" }).fill("s3:PutObject");
  await page.getByLabel("Resource").fill("home/paul/a");
  const denial = { Effect: "Deny", Principal: "*", Action: "s3:PutObjectAcl", Resource: "arn:aws:s3:::home/*" };
  await api.s3("PUT", "/home?policy", JSON.stringify({ Statement: denial }));
  await button(page, "Explain").click();
  await expect(panel(page, "Decision")).toContainText(/Allowed.*s3:PutObjectAcl Denied/);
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

test("a key's limits are edited, and its row says what holds @full", async ({ page, open, api, store }) => {
  await fillBucket(api, "limited", []);
  await store.ballast("user", "create", "kim");
  const { access_key: id } = await store.createKey("--user", "kim");
  await open("/access/keys");
  await expect(button(page, `Remove ${rootKey.access_key}`)).toBeVisible();
  await expect(button(page, `Disable ${rootKey.access_key}`)).toBeHidden();
  await button(page, `Edit ${id}`).click();
  const buckets = page.getByRole("combobox", { name: "Limit to buckets" });
  for (const name of ["limited", "limitde"]) await buckets.pressSequentially(`${name}\n`);
  await page.getByLabel("Read-only").check();
  await button(page, "Save").click();
  await expect(page.getByLabel("No such bucket is listed: limitde")).toBeFocused();
  await buckets.press("Backspace");
  await button(page, "Save").click();
  await expect(page.getByRole("row", { name: id })).toContainText("Read-onlyOnly limited");
  await store.ballast("user", "disable", "kim");
  await page.reload();
  await expect(page.getByRole("row", { name: id })).toContainText("User disabled");
});

test("a long name leaves room for the other columns, and a badge is legible @full", async ({ page, open, api }) => {
  await api.admin("CreateUser", { name: "long", display_name: "W".repeat(120) });
  await api.admin("AttachPolicies", { user: "long", attach: ["readwrite"] });
  await open("/access/users");
  const link = page.getByRole("row", { name: /^long/ }).getByRole("link", { name: "readwrite" });
  expect((await link.boundingBox())?.height).toBeLessThan(30);
  await page.getByRole("tab", { name: "Keys" }).click();
  const contrast = await page
    .locator(".mantine-Badge-root", { hasText: "Full access" })
    .first()
    .evaluate((badge) => {
      const canvas = document.createElement("canvas").getContext("2d") as CanvasRenderingContext2D;
      const luminance = (color: string) => {
        canvas.fillStyle = color;
        canvas.fillRect(0, 0, 1, 1);
        const [r = 0, g = 0, b = 0] = [...canvas.getImageData(0, 0, 1, 1).data].map(
          (v) => ((v / 255 + 0.055) / 1.055) ** 2.4,
        );
        return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
      };
      const { backgroundColor, color } = getComputedStyle(badge);
      return luminance(backgroundColor) / luminance(color);
    });
  expect(contrast).toBeGreaterThan(4.5);
});
