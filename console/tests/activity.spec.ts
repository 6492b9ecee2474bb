// SPDX-License-Identifier: Apache-2.0

import { Feed, LINES_KEPT } from "../src/activity/feed";
import { button, dialog, fillBucket } from "./buckets/helpers";
import { expect, test } from "./support/fixtures";

const lineAt = (unixMs: number, node = "a") => ({ time: new Date(unixMs).toISOString(), node, node_error: "" });

test("a trace keeps its newest lines, and counts lost ones", () => {
  const feed = new Feed();
  for (let index = 1; index <= 5500; index++) feed.add(lineAt(index));
  feed.add({ ...lineAt(1), event: "lines_lost", count: 7 });
  const { lines, lost } = feed.state();
  expect([lines.length, lines[0]?.line, lost]).toEqual([LINES_KEPT, lineAt(5500), 7]);
});

test("a filter neither erases other lines, nor loses its own to them", () => {
  const feed = new Feed();
  feed.matches = ({ node }) => node === "b";
  feed.add(lineAt(1, "b"));
  for (let index = 2; index <= 5500; index++) feed.add(lineAt(index));
  expect(feed.state().lines.map(({ line }) => line)).toEqual([lineAt(1, "b")]);
  feed.matches = () => true;
  expect(feed.state().lines).toHaveLength(LINES_KEPT);
});

test("logs are merged by time, and a replay adds nothing", () => {
  const feed = new Feed();
  for (const line of [lineAt(1), lineAt(3), lineAt(2, "b"), lineAt(1), lineAt(3)]) feed.add(line);
  expect(feed.state().lines.map(({ line }) => line)).toEqual([lineAt(3), lineAt(2, "b"), lineAt(1)]);
});

test("requests are watched, paused and filtered @full", async ({ page, open, api, store, request }) => {
  await fillBucket(api, "watched", []);
  await request.get(`${store.s3Url}/watched/earlier`);
  await open("/activity");
  await page.getByLabel("Bucket").fill("watched");
  const state = page.getByRole("status");
  const rows = page.getByRole("list", { name: "requests" }).getByRole("button");
  await expect(state).toHaveText("Live");
  await api.s3("PUT", "/watched/%3Cb%3Efirst", "x");
  await rows.filter({ hasText: "200PutObjectwatched/<b>first" }).click();
  await expect(dialog(page, "Request")).toContainText("Access keyconsole-test");
  await page.keyboard.press("Escape");

  await page.getByLabel("Only errors").check();
  await expect(rows).toHaveCount(1);
  await expect(state).toHaveText("Live");
  await button(page, "Pause").click();
  await api.s3("PUT", "/watched/second", "x");
  await request.get(`${store.s3Url}/watched/second`);
  await expect(state).toHaveText("Paused");
  await button(page, "Resume").click();
  await expect(rows).toHaveText([
    /403GetObjectwatched.second AccessDenied/,
    /watched.earlier.*the request is not signed/,
  ]);
  await page.getByLabel("Only errors").uncheck();
  await expect(rows.filter({ hasText: "<b>first" })).toBeVisible();
});

test("the log is read and searched @full", async ({ page, open, startStore }) => {
  await open("/activity", { store: await startStore({ flags: ["--verbose"] }) });
  await page.getByRole("tab", { name: "Log" }).click();
  await expect(page.getByRole("list", { name: "lines" })).toContainText("info");
  await page.getByLabel("Search").fill("in no line");
  await expect(page.getByText("No line matches")).toBeVisible();
});

test("a stream reconnects, names a missing node, and holds still in a pause @full", async ({ page, open }) => {
  const results = [
    { ...lineAt(1), level: "INFO", text: "first" },
    { time: "", node: "b", node_error: "" },
  ];
  await page.route("**/api/admin/FollowLog", (route) =>
    route.fulfill({ body: results.map((result) => `${JSON.stringify({ result })}\n`).join("") }),
  );
  await open("/activity/log");
  const lines = page.locator("samp");
  await expect(page.getByRole("status")).toHaveText("Reconnecting");
  await button(page, "Pause").click();
  results.push({ ...lineAt(2, "b"), level: "ERROR", text: "second" }, { time: "", node: "b", node_error: "it is off" });
  await expect(page.getByText("Machine b is not shown: it is off.")).toBeVisible();
  await expect(lines).toHaveText(["first"]);
  await button(page, "Resume").click();
  await expect(lines).toHaveText(["second", "first"]);
  await page.getByRole("combobox", { name: "Machine" }).selectOption("a");
  await expect(lines).toHaveText(["first"]);
});

test("the page follows the rights to traces and logs @full", async ({ page, open, store }) => {
  await open("/activity", { key: await store.createKey("--read-only") });
  await expect(page).toHaveURL(/overview$/);
  await store.ballast("user", "create", "dora", "--manage-keys");
  await store.ballast("policy", "attach", "diagnostics", "--user", "dora");
  await open("/keys", { key: await store.createKey("--user", "dora") });
  await expect(page.getByRole("row", { name: "This session" })).toBeVisible();
  await expect(page.getByRole("link", { name: /^(Access|Replication|Integrations)$/ })).toHaveCount(0);
  await page.getByRole("link", { name: "Activity" }).click();
  await expect(page.getByRole("status")).toHaveText("Live");
  await store.ballast("policy", "detach", "diagnostics", "--user", "dora");
  await expect(page.getByRole("status")).toHaveText("Stopped");
});
