// SPDX-License-Identifier: Apache-2.0

import { readFile } from "node:fs/promises";
import { expect, test } from "../support/fixtures";
import { button, dialog, fillBucket, panel, read } from "./helpers";

const SET_BY_THE_STORE = ["lifetime", "origin", "promotion", "namesakes", "pending rules"];

test("every setting in the server's table has a form", async ({ page, open, api }) => {
  const table = await readFile(new URL("../../../catalog/documents/setting_table.cc", import.meta.url), "utf8");
  const names = [...table.matchAll(/\{\.name = "([^"]+)"/g)].map(([, name]) => name);
  await fillBucket(api, "formed", [], { "x-amz-bucket-object-lock-enabled": "true" });
  const found = new Set(SET_BY_THE_STORE);
  const collect = async () => {
    const forms = page.locator("[data-setting]:has(button, input, select)");
    for (const name of await forms.evaluateAll((all) => all.map((form) => `${form.dataset.setting}`))) found.add(name);
    return [...found].sort();
  };
  await open("/buckets/formed/deleted");
  await expect.poll(collect).toContain("snapshots and views");
  await page.getByRole("tab", { name: "Settings" }).click();
  await expect.poll(collect).toEqual(names.sort());
  await expect(page.getByRole("alert")).toHaveCount(0);
});

test("CORS rules are added, edited and removed beside others' changes @full", async ({ page, open, api }) => {
  await fillBucket(api, "shared-origin", []);
  const path = "/shared-origin?cors";
  await open("/buckets/shared-origin/settings");
  await button(page, "Add CORS rule").click();
  await page.getByLabel("Origins").fill("https://a.example/");
  await button(page, "Save rule").click();
  await expect(page.getByRole("alert")).toContainText("no final slash");
  await page.getByLabel("Origins").fill("https://a.example\nhttps://*.b.example\n");
  await page.getByLabel("Exposed headers").fill("ETag");
  await button(page, "Save rule").click();

  await expect(button(page, "Edit CORS rule 1")).toBeVisible();
  const other = "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>";
  await api.s3("PUT", path, (await read(api, path)).replace("</CORSRule>", `</CORSRule>${other}`));
  await page.reload();
  await button(page, "Edit CORS rule 1").click();
  await page.getByLabel("PUT").check();
  await button(page, "Save rule").click();
  await expect(panel(page, "CORS")).toContainText("GET, HEAD, PUT from https://a.example, https://*.b.example");
  for (const kept of [other, "<ExposeHeader>ETag<"]) expect(await read(api, path)).toContain(kept);
  for (const name of ["CORS rule 2", "CORS rule 1"]) {
    await button(page, `Remove ${name}`).click();
    await button(dialog(page, "Remove this rule?"), "Remove").click();
    await expect(panel(page, "CORS")).not.toContainText(name);
  }
});

test("a website keeps its redirects until it is replaced @full", async ({ page, open, api }) => {
  await fillBucket(api, "site", []);
  await open("/buckets/site/settings");
  const save = async (confirmation?: string) => {
    await button(page, "Save website").click();
    if (confirmation) await button(page, confirmation).click();
    await expect(panel(page, "Website").getByRole("status")).toHaveText("Saved");
  };
  await page.getByLabel("Static website").selectOption("Serve the bucket's objects");
  await page.getByLabel("Index page").fill("index.html");
  await save();
  await button(page, "Add redirect").click();
  await page.getByLabel("Prefix", { exact: true }).fill("old/");
  await page.getByLabel("Key", { exact: true }).selectOption("Replace the prefix");
  await button(page, "Save redirect").click();
  await button(page, "Edit Redirect 1").click();
  await page.getByLabel("Host").fill("new.example");
  await button(page, "Save redirect").click();
  await expect(panel(page, "Website redirects")).toContainText("/old/* to new.example/*");
  await expect(page.getByRole("dialog")).toBeHidden();
  await page.getByLabel("Error page").fill("404.html");
  await save();
  expect(await read(api, "/site?website")).toMatch(/index.html.*<ReplaceKeyPrefixWith.*404.html/);

  await page.getByLabel("Static website").selectOption("Redirect all requests");
  await page.getByLabel("Host").fill("other.example");
  await save("Replace");
  expect(await read(api, "/site?website")).toContain("<RedirectAllRequestsTo><HostName>other.example");
  await page.getByLabel("Static website").selectOption("Off");
  await save("Turn off");
  await expect(page.getByLabel("Static website")).toHaveValue("");
});

test("the forms of access and encryption keep what they do not show @full", async ({ page, open, api, store }) => {
  await store.ballast("user", "create", "gwen");
  await fillBucket(api, "guarded", [], { "x-amz-acl": "log-delivery-write" });
  const scope = "x-amz-ballast-policy-scope";
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::guarded/*" };
  await api.s3("PUT", "/guarded?policy", JSON.stringify({ Version: "2012-10-17", Statement }), {
    [scope]: "anonymous",
  });
  const rule =
    "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault><BucketKeyEnabled>true</BucketKeyEnabled>";
  await api.s3(
    "PUT",
    "/guarded?encryption",
    `<ServerSideEncryptionConfiguration><Rule>${rule}</Rule></ServerSideEncryptionConfiguration>`,
  );
  await open("/buckets/guarded/settings");
  const save = async (title: string, subresource: string) => {
    await panel(page, title).getByRole("button", { name: "Save" }).click();
    await expect(panel(page, title).getByRole("status")).toHaveText("Saved");
    return read(api, `/guarded?${subresource}`);
  };
  const storedScope = async () => (await api.s3("GET", "/guarded?policy")).headers()[scope];
  await save("Bucket policy", "policy");
  expect(await storedScope()).toBe("anonymous");
  await page.getByLabel("for signed requests too").check();
  await button(page, "Save policy").click();
  await expect.poll(storedScope).toBeUndefined();

  await page.getByLabel("SSE-C").check();
  expect(await save("Encryption", "encryption")).toContain(`${rule}<BlockedEncryptionTypes><EncryptionType>SSE-C`);
  await page.getByLabel("An object belongs to").selectOption("Its writer");
  expect(await save("Object ownership", "ownershipControls")).toContain("ObjectWriter");
  await page.getByLabel("Refuse new public ACLs").check();
  await api.s3(
    "PUT",
    "/guarded?publicAccessBlock",
    "<PublicAccessBlockConfiguration><IgnorePublicAcls>true</IgnorePublicAcls></PublicAccessBlockConfiguration>",
  );
  await button(page, "Save block").click();
  await page.getByRole("button", { name: "Discard your input" }).click();
  await page.getByLabel("Refuse new public ACLs").check();
  expect((await save("Block public access", "publicAccessBlock")).match(/PublicAcls>true/g)).toHaveLength(2);

  await button(page, "Add grant").click();
  await page.getByLabel("Grantee").selectOption("Anyone, without a key");
  await page.getByLabel("Grant it to everyone").check();
  await button(page, "Save grant").click();
  await expect(dialog(page, "Add a grant")).toContainText(/block/i);
  await page.getByLabel("Grantee").selectOption("One user");
  await page.getByLabel("User name").fill("gwen");
  await button(page, "Save grant").click();
  await expect(panel(page, "Access control list")).toContainText("gwenRead");
  expect((await read(api, "/guarded?acl")).match(/LogDelivery/g)).toHaveLength(2);

  await button(page, "Change owner").click();
  await page.getByLabel("New owner").selectOption("gwen");
  await button(page, "Assign").click();
  await expect(panel(page, "Owner")).toContainText("gwen");
});
