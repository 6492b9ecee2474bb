// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, panel, read } from "./helpers";

test("quota, versioning, lock, tags and policy are saved, and errors are shown", async ({ page, open, api, store }) => {
  await fillBucket(api, "settings", ["eleven.text"]);
  await open("/buckets/settings/settings");
  const save = async (title: string, label: string) => {
    await button(panel(page, title), label).click();
    await expect(panel(page, title).getByRole("status")).toHaveText("Saved");
  };

  await page.getByRole("textbox", { name: "Quota" }).fill("plenty");
  await button(page, "Save quota").click();
  await expect(panel(page, "Usage and quota").getByRole("alert")).toContainText(/^Quota/);
  const quota = page.getByRole("textbox", { name: "Quota" });
  await quota.fill("0");
  await button(page, "Save quota").click();
  await expect(panel(page, "Usage and quota").getByRole("alert")).toContainText("Leave the field empty");
  await quota.fill("5");
  await save("Usage and quota", "Save quota");
  await expect(page.getByRole("alert", { name: "The quota is used up" })).toContainText("holds 11 B");
  await quota.fill("1.5GB");
  await save("Usage and quota", "Save quota");
  await expect(quota).toHaveValue("1.5 GB");
  await page.getByRole("textbox", { name: "Quota" }).fill("5 GiB");
  await save("Usage and quota", "Save quota");
  await page.getByLabel("Bandwidth per second").fill("50 Mbit");
  await button(page, "Save limits").click();
  await expect(panel(page, "Rate limits").getByRole("alert")).toContainText("such as 50 MiB");
  await page.getByLabel("Bandwidth per second").fill("1.5mib/s");
  await save("Rate limits", "Save limits");
  expect(await store.ballast("bucket", "quota", "settings")).toMatchObject([
    { quota_bytes: 5 * 2 ** 30, limits: { requests_per_second: 0, bytes_per_second: 1.5 * 2 ** 20 } },
  ]);

  await expect(page.getByLabel("Compress new objects")).toContainText("Follow the store (on)");
  await page.getByLabel("Compress new objects").selectOption("off");
  await expect.poll(() => store.ballast("bucket", "compression", "settings")).toMatchObject([{ compression: "off" }]);

  await page.getByRole("switch", { name: "Keep versions" }).click();
  await button(dialog(page, "Enable versioning?"), "Enable").click();
  await button(page, "Enable object lock").click();
  await button(dialog(page, "Enable object lock?"), "Enable").click();
  await page.getByLabel("Retention of new versions").selectOption("Governance");
  await page.getByLabel("Period").fill("7");
  await save("Object lock", "Save retention");
  expect(await read(api, "/settings?object-lock")).toContain("<Mode>GOVERNANCE</Mode><Days>7</Days>");

  await button(page, "Add tag").click();
  await page.getByLabel("Key of tag 1").fill("owner");
  await save("Tags", "Save tags");
  expect(await read(api, "/settings?tagging")).toContain("<Key>owner</Key>");

  await page.getByLabel("Policy in JSON").fill("{");
  await button(page, "Save policy").click();
  await expect(panel(page, "Bucket policy").getByRole("alert")).toContainText("JSON");
  await page.getByLabel("Policy in JSON").fill("");
  await button(page, "Examples").click();
  await page.getByRole("menuitem", { name: "A user may read", exact: true }).click();
  await expect(panel(page, "Bucket policy")).toContainText("Replace the example's placeholder");
});

test("a stale policy is refused, and publishing a prefix keeps a Deny @full", async ({ page, open, api }) => {
  const statement = (Effect: string, keys: string) => ({
    Effect,
    Principal: "*",
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::contested/${keys}`,
  });
  const policy = (...Statement: object[]) => JSON.stringify({ Version: "2012-10-17", Statement });
  const [allow, deny] = [statement("Allow", "a/*"), statement("Deny", "*secret")];
  await fillBucket(api, "contested", []);
  await api.s3("PUT", "/contested?policy", policy(allow));
  await open("/buckets/contested/settings");
  const field = page.getByLabel("Policy in JSON");
  await field.fill(policy(statement("Allow", "*")));
  await api.s3("PUT", "/contested?policy", policy(allow, deny));
  // The first refusal makes the page read the policy again, which must not renew the edited state.
  for (let attempt = 0; attempt < 2; attempt++) {
    await button(page, "Save policy").click();
    await expect(page.getByRole("alert", { name: "Not saved" })).toBeVisible();
  }
  expect(await read(api, "/contested?policy")).toBe(policy(allow, deny));
  await page.getByRole("button", { name: "Discard your input" }).click();
  await expect(field).toHaveValue(/Deny/);

  await button(page, "Publish a prefix").click();
  await dialog(page, "Publish a prefix").getByLabel("Prefix").fill("pub");
  await button(page, "Publish").click();
  await expect(field).toHaveValue(/pub\/\*/);
  expect(JSON.parse(await read(api, "/contested?policy")).Statement).toEqual([
    allow,
    deny,
    statement("Allow", "pub/*"),
  ]);
});

test("editing lifecycle rules keeps unknown elements, and never overwrites others' changes @full", async ({
  page,
  open,
  api,
}) => {
  const minimum = { "x-amz-transition-default-minimum-object-size": "varies_by_storage_class" };
  const allVersions = "<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions>";
  const rule = (id: string) =>
    `<Rule><ID>${id}</ID><Status>Enabled</Status><Prefix>${id}/</Prefix><Expiration><Days>9</Days>${allVersions}</Expiration></Rule>`;
  const put = (rules: string) =>
    api.s3("PUT", "/rules?lifecycle", `<LifecycleConfiguration>${rules}</LifecycleConfiguration>`, minimum);
  await fillBucket(api, "rules", []);
  await put(rule("logs"));
  await open("/buckets/rules/settings");
  const lifecycle = panel(page, "Lifecycle rules");

  await button(page, "Edit logs").click();
  await put(rule("logs") + rule("meanwhile"));
  await button(page, "Save rule").click();
  await expect(page.getByRole("alert", { name: "Not saved" })).toBeVisible();
  await button(page, "Cancel").click();
  await button(page, "Edit logs").click();
  await page.getByLabel("Delete objects after").fill("30");
  await page.getByLabel("Larger than").fill("1024");
  await button(page, "Save rule").click();
  await expect(lifecycle).toContainText("prefix logs/, larger than 1.0 KiBDeletes objects after 30 days.");
  const stored = await read(api, "/rules?lifecycle");
  for (const kept of [`<Days>30</Days>${allVersions}`, rule("meanwhile")]) expect(stored).toContain(kept);
  expect((await api.s3("GET", "/rules?lifecycle")).headers()).toMatchObject(minimum);

  await button(page, "Add lifecycle rule").click();
  await button(page, "Save rule").click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("at least one action");
  await page.getByLabel("Abort incomplete uploads after").fill("2");
  await button(page, "Save rule").click();
  await expect(lifecycle).toContainText("Aborts incomplete uploads after 2 days.");
  await button(page, "Remove logs").click();
  await button(dialog(page, "Remove this rule?"), "Remove").click();
  await expect(lifecycle).not.toContainText("logs");
  expect((await read(api, "/rules?lifecycle")).match(/<Rule>/g)).toHaveLength(2);

  await button(page, "Add lifecycle rule").click();
  await page.getByLabel("Delete objects after").fill("1");
  await button(page, "Save rule").click();
  await expect(page.getByText("To save this rule, type rules above.")).toBeVisible();
  expect(await read(api, "/rules?lifecycle")).not.toContain("<Days>1</Days>");
  await page.getByLabel("Type the bucket's name").fill("rules");
  await button(page, "Save rule").click();
  await expect(lifecycle).toContainText("whole bucketDeletes objects after 1 day.");
});
