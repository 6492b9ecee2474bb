// SPDX-License-Identifier: Apache-2.0

import { editResponses } from "./support/admin";
import { expect, test } from "./support/fixtures";

test.afterEach(({ page }) => page.unrouteAll({ behavior: "ignoreErrors" }));

test("the overview shows redundancy, capacity and traffic", async ({ page, store, api, open }) => {
  await api.s3("PUT", "/overview");
  await api.s3("PUT", "/overview/file", Buffer.alloc(100_000));
  await open("/");
  await expect(page.getByRole("region", { name: "Redundancy" })).toContainText("only of any 2 directories");
  await expect(page.getByRole("region", { name: "Needs attention" })).toContainText("Put each directory on a disk");

  await expect(page.getByRole("region", { name: "Capacity" })).toContainText(/Usable[\d.]+ .iB for new objects/);

  const compression = page.getByRole("switch", { name: "Compress new objects" });
  await compression.click();
  await expect(compression).not.toBeChecked();
  expect(await store.ballast("settings")).toMatchObject([{ compression: false }]);
  await store.ballast("settings", "--compression", "on");

  // The three directories are on one device, whose space counts once.
  const [servers] = await store.ballast<{ capacity_bytes: number }[]>("servers");
  const capacity = page.getByRole("region", { name: "Capacity" });
  const [, number, unit = ""] = (await capacity.innerText()).match(/of ([\d.]+) (.)iB used/) ?? [];
  const shownBytes = Number(number) * 1024 ** " KMGTP".indexOf(unit);
  expect(shownBytes / (servers?.[0]?.capacity_bytes ?? 0)).toBeCloseTo(1, 0);

  await expect(async () => {
    await fetch(`${store.s3Url}/overview/file`);
    await expect(page.getByRole("region", { name: "Latency" })).toContainText(/Median[\d.,]+ ms/, { timeout: 250 });
  }).toPass({ intervals: [0] });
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
  await expect(page.getByRole("region", { name: "Capacity" })).toContainText("6.0 MiB on 2 disks");
  const disks = page.getByRole("region", { name: "Disks" });
  await expect(disks).toContainText("Repair of 2 chunks is blocked1.0 KiB to write · waiting");

  repair = { ...repair, chunks_one_left: 0, blocked: [] };
  await expect(disks).toContainText("no more data can move");
});

test("without a leader, the store is unavailable and the disks keep their last values @full", async ({
  page,
  open,
}) => {
  await open("/overview");
  const capacity = page.getByRole("region", { name: "Capacity" });
  await expect(capacity).toContainText("on 3 disks");
  let respond = () => {};
  const responded = new Promise<void>((resolve) => {
    respond = resolve;
  });
  await editResponses(page, "GetStatus", (status) => {
    for (const member of status.members) Object.assign(member.status ?? {}, { is_leader: false });
    Object.assign(status, { servers: [], maintenance: [], controller_error: { text: "no leader" } });
    return responded;
  });
  await expect(page.getByRole("alert", { name: "This page may be out of date" })).toBeVisible();
  respond();
  await expect(page.getByRole("region", { name: "Redundancy" })).toContainText("Unavailable");
  await expect(page.getByRole("alert", { name: "The disks do not report" })).toBeVisible();
  await expect(capacity).toContainText("on 3 disks");
  await page.reload();
  await expect(capacity).toContainText("Not known");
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

test("a finding shows its remedy and links to its subject", async ({ page, open }) => {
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
  await expect(page.getByRole("region", { name: "Capacity" })).toBeVisible();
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
