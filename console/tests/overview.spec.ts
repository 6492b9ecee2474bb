// SPDX-License-Identifier: Apache-2.0

import { randomBytes } from "node:crypto";
import type { FindingSeverity } from "../src/api/admin_types";
import { editResponses } from "./support/admin";
import { Api } from "./support/api";
import { expect, test } from "./support/fixtures";
import { rootKey } from "./support/store";

test.afterEach(({ page }) => page.unrouteAll({ behavior: "ignoreErrors" }));

test("the overview shows redundancy, capacity and traffic", async ({ page, store, api, open }) => {
  await api.s3("PUT", "/overview");
  await api.s3("PUT", "/overview/file", Buffer.alloc(100_000));
  await open("/");
  await expect(page.getByRole("region", { name: "Redundancy" })).toContainText("any 2 directories may fail");
  await expect(page.getByRole("region", { name: "Needs attention" })).toContainText("Put each directory on a disk");

  await expect(page.getByRole("region", { name: "Totals" })).toContainText(/Left for new objects[\d.]+ .iB/);

  const compression = page.getByRole("switch", { name: "Compress new objects" });
  await compression.click();
  await expect(compression).not.toBeChecked();
  expect(await store.ballast("settings")).toMatchObject([{ compression: false }]);
  await store.ballast("settings", "--compression", "on");

  // The three directories are on one device, whose space counts once.
  const [servers] = await store.ballast<{ capacity_bytes: number }[]>("disk", "list");
  const capacity = page.getByRole("region", { name: "Space" });
  const [, number, unit = ""] = (await capacity.innerText()).match(/All disks\s+([\d.]+) (.)iB/) ?? [];
  const shownBytes = Number(number) * 1024 ** " KMGTP".indexOf(unit);
  expect(shownBytes / (servers?.[0]?.capacity_bytes ?? 0)).toBeCloseTo(1, 0);

  await expect(async () => {
    await fetch(`${store.s3Url}/overview/file`);
    await expect(page.getByRole("region", { name: "Latency" })).toContainText(/Median[\d.,]+ ms/, { timeout: 250 });
  }).toPass({ intervals: [0] });
});

test("the overview says what is stored, and where the space went @full", async ({
  page,
  request,
  startStore,
  open,
}) => {
  const store = await startStore({ disks: ["a"] });
  const api = await Api.login(request, store, rootKey);
  for (const bucket of ["few", "many"]) await api.s3("PUT", `/${bucket}`);
  await api.s3("PUT", "/few/file", randomBytes(1 << 20));
  await api.s3("PUT", "/many/file", Buffer.alloc(3 << 20));
  await api.s3("PUT", "/many/file", Buffer.alloc(2 << 20));
  await open("/", { store });
  await expect(page.getByRole("region", { name: "Totals" })).toContainText("Buckets2Objects2Stored3.0 MiB");
  await expect(page.getByRole("list", { name: "Used by Ballast" })).toContainText(
    /Current data3.0 MiBOld versions0 BKept for undo3.0 MiB.*Saved by compression−5.0 MiB/,
  );
  await expect(page.getByRole("list", { name: "All disks" })).toContainText("Other files");
  const largest = page.getByRole("region", { name: "Largest buckets" });
  await expect(largest.getByRole("listitem")).toHaveText(["many1 object5.0 MiB", "few1 object1.0 MiB"]);
  await largest.getByRole("link", { name: "few" }).click();
  await expect(page).toHaveURL(/buckets\/few$/);
});

test("a failing store looks like one on every page @full", async ({ page, open }) => {
  let severity: FindingSeverity = "SEVERITY_CRITICAL";
  await editResponses(page, "GetStatus", (status) => {
    status.findings = [{ code: "CODE_METADATA_DAMAGED", severity, text: "<b>it</b> is damaged" }];
  });
  await open("/overview");
  const banner = page.getByRole("region", { name: "Redundancy" });
  await expect(banner).toContainText("Failing");
  await expect(banner).toHaveCSS("background-image", /rgb\(163, 35, 31\)/);
  const strip = page.getByRole("region", { name: "Store health" });
  for (const link of (await page.getByRole("navigation", { name: "Main" }).getByRole("link").all()).slice(1)) {
    await link.click();
    await expect(strip).toContainText("Failing: <b>it</b> is damaged");
  }
  severity = "SEVERITY_DEGRADED";
  await expect(strip).toContainText("Degraded");
  severity = "SEVERITY_NOTICE";
  await expect(strip).toBeHidden();
  await page.route("**/api/admin/GetStatus", (route) => route.abort());
  await strip.getByRole("link", { name: "Details" }).click();
  await expect(banner).toContainText("No response");
});

test("a phone shows whole badges, and policies under headings @full", async ({ page, api, open }) => {
  await api.s3("PUT", "/headings");
  await page.setViewportSize({ width: 375, height: 740 });
  await open("/access/keys");
  const hidden = await page.getByText("This session").evaluate((label) => label.scrollWidth - label.clientWidth);
  expect(hidden).toBe(0);
  await open("/access/policies");
  await expect(page.getByRole("heading", { level: 3 })).toContainText(["Named policies", "Bucket policies"]);
});

test("a draining disk is not free space, and work that cannot go on says so @full", async ({ page, open }) => {
  let repair = { chunks_one_left: 2, bytes_short: 1024, copies_under_way: 0, blocked: ["no disk has room"] };
  await editResponses(page, "GetStatus", (status) => {
    // Each directory then counts as a device of its own.
    for (const member of status.members) delete member.status?.node_storage;
    for (const [i, server] of status.servers.entries()) {
      Object.assign(server.status ?? {}, { capacity_bytes: 4 << 20, used_bytes: 2 << 20, deleted_bytes: 1 << 20 });
      if (i === 0 && server.registered) server.registered.state = "SERVER_STATE_DRAINING";
    }
    Object.assign(status.maintenance[0]?.state?.repair ?? {}, repair);
    Object.assign(status.maintenance[0]?.state?.rebalance ?? {}, {
      note: "no more data can move",
    });
  });
  await open("/overview");
  const disks = page.getByRole("region", { name: "Disks" });
  await expect(disks).toContainText("Repair of 2 chunks is blocked1.0 KiB to write · waiting");

  repair = { ...repair, chunks_one_left: 0, blocked: [] };
  await expect(disks).toContainText("no more data can move");
  await open("/disks");
  await expect(page.getByRole("main")).toContainText("6.0 MiB of 8.0 MiB available");
});

test("without a leader, the store is unavailable and the disks keep their last values @full", async ({
  page,
  open,
}) => {
  await open("/overview");
  const disks = page.getByRole("region", { name: "Disks" }).locator(".tank");
  await expect(disks).toHaveCount(3);
  let respond = () => {};
  const responded = new Promise<void>((resolve) => {
    respond = resolve;
  });
  await editResponses(page, "GetStatus", (status) => {
    for (const member of status.members) Object.assign(member.status ?? {}, { is_leader: false });
    Object.assign(status, { servers: [], space: undefined, maintenance: [], controller_error: { text: "no leader" } });
    return responded;
  });
  await expect(page.getByRole("alert", { name: "This page may be out of date" })).toBeVisible();
  respond();
  await expect(page.getByRole("region", { name: "Redundancy" })).toContainText("Unavailable");
  await expect(page.getByRole("alert", { name: "The disks do not report" })).toBeVisible();
  await expect(disks).toHaveCount(3);
  await expect(page.getByRole("region", { name: "Space" })).toContainText("Not known");
});

test("every page says that the cluster waits for a majority, until it has one @full", async ({ page, open }) => {
  let lost = true;
  await editResponses(page, "GetStatus", (status) => {
    if (!lost) return;
    status.findings = [{ code: "CODE_NO_LEADER", severity: "SEVERITY_CRITICAL", text: "" }];
    status.outage = { code: "UNAVAILABLE", reason: "UNSPECIFIED", text: "group 1 has no leader" };
  });
  await open("/buckets");
  const alert = page.getByRole("alert", { name: "The cluster waits for a majority" });
  await expect(alert).toContainText("group 1 has no leader");
  lost = false;
  await expect(alert).toBeHidden();
});

test("a finding shows its remedy and links to its subject @full", async ({ page, open }) => {
  await editResponses(page, "GetStatus", (status) => {
    Object.assign(status.redundancy ?? {}, { objects_unavailable: 5 });
    status.findings = [
      {
        code: "CODE_DISK_FAILED",
        severity: "SEVERITY_DEGRADED",
        subject: { kind: "KIND_DISK", name: "d4", server_id: "id4", address: "" },
        text: "d4 has failed (gone)",
        remedy: { text: "do not remove it; see", command: "ballast fsck", destructive: false },
      },
    ];
  });
  await open("/overview");
  const row = page.getByRole("listitem").filter({ hasText: "d4 has failed" });
  await expect(row).toContainText("(gone). Do not remove it; see: ballast fsck");
  await expect(row.getByRole("link")).toHaveAttribute("href", /disks\/id4$/);
  await expect(page.getByRole("region", { name: "Disks" })).toContainText("cannot be repaired until");
});

test("a hidden page stops polling @full", async ({ page, open }) => {
  await page.clock.install();
  await open("/overview");
  await expect(page.getByRole("region", { name: "Space" })).toBeVisible();
  const show = (state: string) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "visibilityState", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    }, state);
  await show("hidden");
  await page.evaluate(() => {
    const original = window.fetch;
    window.fetch = (...args) => {
      document.body.dataset.fetched = "yes";
      return original(...args);
    };
  });
  await page.clock.runFor(60_000);
  await expect(page.locator("body")).not.toHaveAttribute("data-fetched");
  await show("visible");
  await expect(page.locator("body")).toHaveAttribute("data-fetched");
});
