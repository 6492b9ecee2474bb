// SPDX-License-Identifier: Apache-2.0

import { readFile } from "node:fs/promises";
import type { Page } from "@playwright/test";
import { Api } from "./support/api";
import { expect } from "./support/fixtures";
import { test } from "./support/service";
import { rootKey } from "./support/store";

type Settings = Record<string, string>;

const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const combobox = (page: Page, name: string) => page.getByRole("combobox", { name, exact: true });
const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
const rowOf = (page: Page, name: string) => page.getByRole("row").filter({ hasText: name });

async function fill(page: Page, values: Partial<Settings>) {
  for (const [name, value] of Object.entries(values)) await field(page, name).fill(value ?? "");
}

async function submit(page: Page, name: string) {
  await press(page, name);
  await expect(page.getByRole("dialog")).toBeHidden();
}

async function act(page: Page, row: string, name: string) {
  await press(page, `Actions for ${row}`);
  await page.getByRole("menuitem", { name }).click();
}

test("a directory is added, and its user logs in and creates a key @full", async ({
  page,
  open,
  startStore,
  startService,
}) => {
  const ldap = await startService("ldap");
  const group = await ldap("add_group", "staff", [await ldap("add_user", "alice", "her password")]);
  const settings = await ldap<Settings>("settings", "tls");
  const store = await startStore({ disks: ["disk"] });
  await open("/integrations", { store });
  await press(page, "Add LDAP or Active Directory");
  await fill(page, {
    "Server address": settings.server_addr,
    "Lookup account": settings.lookup_bind_dn,
    "Lookup password": "wrong",
    "User base DN": settings.user_dn_search_base_dn,
    "User filter": settings.user_dn_search_filter,
    "Group base DN": settings.group_search_base_dn,
    "Group filter": settings.group_search_filter,
  });
  await press(page, "Add");
  const alert = page.getByRole("dialog").getByRole("alert");
  await expect(alert).toContainText("certificate");
  await fill(page, { "CA certificates": await readFile(await ldap("authority"), "utf8") });
  await press(page, "Test");
  await expect(alert).toContainText("“Lookup password”");
  await fill(page, { "Lookup password": settings.lookup_bind_password });
  await submit(page, "Add");

  await press(page, "Attach policies");
  await fill(page, { "Distinguished name": group });
  await combobox(page, "Policies").fill("readwrite");
  await page.getByRole("option", { name: "readwrite" }).click();
  await combobox(page, "Policies").blur();
  await submit(page, "Attach");
  await expect(rowOf(page, group)).toContainText("readwrite");

  await press(page, "Log out");
  await fill(page, { "User name": "alice", Password: "her password" });
  await press(page, "Log in");
  await expect(page.getByRole("navigation")).toContainText("alice");
  await page.getByRole("link", { name: "My keys" }).click();
  await press(page, "Create key");
  await press(page, "Create");
  const id = await field(page, "Access key").inputValue();
  await submit(page, "Done");
  await expect(rowOf(page, id)).toContainText("Never");

  await ldap("stop");
  await press(page, "Log out");
  await page.getByText("S3 key").click();
  await fill(page, { "Access key": rootKey.access_key, "Secret key": rootKey.secret_key });
  await press(page, "Log in");
  await page.getByRole("link", { name: "Access", exact: true }).click();
  await expect(rowOf(page, "alice (directory)")).toContainText("uid=alice,");
  await page.getByRole("link", { name: "Directory policies" }).click();
  await act(page, group, "Detach all");
  await submit(page, "Detach");
  await expect(page.getByText("No attached policies.")).toBeVisible();
});

test("Vault encrypts a bucket, and is then not removed by accident @full", async ({
  page,
  request,
  open,
  startStore,
  startService,
}) => {
  const vault = await startService("vault");
  const store = await startStore({ disks: ["disk"] });
  const api = await Api.login(request, store, rootKey);
  await api.s3("PUT", "/sealed");
  await open("/integrations", { store });
  await press(page, "Add Vault or OpenBao");
  await fill(page, { Address: await vault("url"), "Key name": "ballast", Token: await vault("token") });
  await submit(page, "Add");
  await press(page, "Create key");
  await fill(page, { Name: "payroll" });
  await submit(page, "Create");
  await expect(page.getByRole("list", { name: "Named keys" })).toContainText("payroll");

  await act(page, "Vault or OpenBao", "Edit");
  await expect(field(page, "Token")).toHaveValue("");
  await expect(field(page, "Cache time")).toBeHidden();
  await press(page, "More settings");
  await fill(page, { Namespace: "other" });
  await expect(field(page, "Token")).toHaveAttribute("required");
  await fill(page, { Namespace: "", "Cache time": "1m" });
  await submit(page, "Save");
  await act(page, "Vault or OpenBao", "Test");
  await expect(page.getByRole("dialog")).toContainText("passed");

  const blocked = "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>";
  const standard =
    "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>";
  await api.s3(
    "PUT",
    "/sealed?encryption",
    `<ServerSideEncryptionConfiguration><Rule>${standard}${blocked}</Rule></ServerSideEncryptionConfiguration>`,
  );
  await open("/buckets/sealed/settings", { store });
  const panel = page.getByRole("region", { name: "Encryption" });
  await page.getByLabel("Encrypt new objects").selectOption("aws:kms");
  await combobox(page, "Named key").click();
  await page.getByRole("option", { name: "payroll" }).click();
  await press(page, "Save encryption");
  await expect(panel).toContainText("Saved");
  const put = await api.s3("PUT", "/sealed/object", "content");
  expect(put.headers()["x-amz-server-side-encryption-aws-kms-key-id"]).toContain("payroll");
  expect(await (await api.s3("GET", "/sealed?encryption")).text()).toContain(blocked);
  await page.getByLabel("Encrypt new objects").selectOption("");
  await press(page, "Save encryption");
  await submit(page, "Remove");
  await expect(panel).toContainText("Saved");
  await expect(page.getByLabel("Encrypt new objects")).toHaveValue("");

  await page.getByRole("link", { name: "Integrations" }).click();
  await act(page, "Vault or OpenBao", "Remove");
  await press(page, "Remove");
  await expect(page.getByRole("dialog")).toContainText("It is in use");
  await press(page, "Remove");
  await submit(page, "Cancel");
  await vault("seal");
  await expect(rowOf(page, "Vault or OpenBao")).toContainText(/Failing.*sealed/, { timeout: 90_000 });
});

const BROKERS = [
  {
    server: "kafka",
    label: "Kafka",
    type: "Kafka",
    fields: (given: Settings) => ({ Brokers: given.brokers, Topic: given.topic }),
  },
  {
    server: "rabbitmq",
    label: "AMQP (RabbitMQ)",
    type: "AMQP",
    fields: (given: Settings) => ({ URL: given.url, Exchange: given.exchange, "Routing key": given.routing_key }),
  },
];

for (const { server, label, type, fields } of BROKERS) {
  test(`events wait for ${label}, and then arrive @full`, async ({ page, api, open, startService }) => {
    test.slow(server === "rabbitmq", "this broker is slow to start, and starts twice");
    const broker = await startService(server);
    await broker("create", "uploads");
    await broker("stop");
    await api.s3("PUT", `/${server}`);
    await open("/integrations");
    await press(page, `Add ${label}`);
    await fill(page, { Name: "main", ...fields(await broker("settings", "uploads")) });
    await press(page, "Add");
    await expect(page.getByRole("alert")).toContainText(/The connection test failed.*check “/);
    await expect(page.getByRole("button", { name: "Save untested" })).toBeInViewport();
    await submit(page, "Save untested");

    await open(`/buckets/${server}/settings`);
    await press(page, "Add event rule");
    await page.getByLabel("Target").selectOption(`${type}: main`);
    await fill(page, { Suffix: ".jpg" });
    await submit(page, "Save rule");
    for (const key of ["a.jpg", "b.txt"]) await api.s3("PUT", `/${server}/${key}`, "content");
    await page.getByRole("link", { name: "Integrations" }).click();
    const row = rowOf(page, `${label}: main`);
    await expect(row).toContainText(/Failing.*1 waiting/);
    await expect(row).not.toContainText("password");
    await broker("start");
    await expect(row).toContainText(/No errors.*0 waiting/, { timeout: 60_000 });
    expect(await broker("count", "uploads")).toBe(1);

    await act(page, `${label}: main`, "Remove");
    await press(page, "Remove");
    await page.getByLabel("Discard its undelivered events").check();
    await submit(page, "Remove");
    await expect(row).toBeHidden();
  });
}

test("editing an event rule keeps what the form does not offer @full", async ({ page, api, store, open }) => {
  await store.ballast("webhook", "add", "indexer", `${store.s3Url}/receiver`);
  await api.s3("PUT", "/evented");
  const stored = "<Id>own</Id><Queue>arn:minio:sqs::indexer:webhook</Queue><Event>s3:ObjectCreated:Copy</Event>";
  await api.s3(
    "PUT",
    "/evented?notification",
    `<NotificationConfiguration><QueueConfiguration>${stored}</QueueConfiguration></NotificationConfiguration>`,
  );
  await open("/buckets/evented/settings");
  await press(page, "Edit Webhook: indexer");
  await page.getByRole("checkbox", { name: "Deleted" }).check();
  await submit(page, "Save rule");
  expect(await (await api.s3("GET", "/evented?notification")).text()).toContain(`${stored}<Event>s3:ObjectRemoved:*`);
  await press(page, "Remove Webhook: indexer");
  await submit(page, "Remove");
  await expect(page.getByText("No event rules.")).toBeVisible();
  await page.getByRole("link", { name: "Integrations" }).click();
  await act(page, "Webhook: indexer", "Remove");
  await submit(page, "Remove");
  await expect(rowOf(page, "indexer")).toBeHidden();
});

test("the rule of a removed webhook is marked, and can be removed alone @full", async ({ page, api, store, open }) => {
  const names = ["gone", "kept"];
  for (const name of names) await store.ballast("webhook", "add", name, `${store.s3Url}/receiver`);
  const rules = names.map(
    (name) =>
      `<QueueConfiguration><Queue>arn:aws:sqs:::${name}</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>`,
  );
  await api.s3("PUT", "/orphaned");
  await api.s3(
    "PUT",
    "/orphaned?notification",
    `<NotificationConfiguration>${rules.join("")}</NotificationConfiguration>`,
  );
  await store.ballast("webhook", "remove", "gone", "--force");
  await open("/buckets/orphaned/settings");
  await expect(page.getByText("Target removed")).toHaveCount(1);
  await press(page, "Remove the rules without a target");
  await expect(page.getByText("Target removed")).toBeHidden();
  expect((await (await api.s3("GET", "/orphaned?notification")).text()).match(/gone|kept/g)).toEqual(["kept"]);
  await store.ballast("webhook", "remove", "kept", "--force");
});

test("a webhook is added and disabled, and a read-only key only sees it @full", async ({ page, store, open }) => {
  await open("/integrations");
  await press(page, "Add Webhook");
  await fill(page, { Name: "hook", URL: `${store.s3Url}/private-path`, Token: "a-token" });
  await submit(page, "Add");
  await act(page, "Webhook: hook", "Edit");
  await press(page, "More settings");
  await page.getByLabel("Enabled").uncheck();
  await press(page, "Clear");
  await submit(page, "Save");
  expect(JSON.stringify(await store.ballast("integration", "list"))).toContain('"secrets_set":["endpoint"]');
  await open("/integrations", { key: await store.createKey("--read-only") });
  await expect(rowOf(page, "Webhook: hook")).toContainText("Disabled");
  await expect(page.getByRole("main")).not.toContainText("private-path");
  await expect(page.getByRole("main").getByRole("button")).toHaveCount(0);
});
