// SPDX-License-Identifier: Apache-2.0

import { randomBytes } from "node:crypto";
import { rename } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { Machine, Server } from "../src/api/admin_types";
import { editResponses } from "./support/admin";
import { Api } from "./support/api";
import { expect, test } from "./support/fixtures";
import { rootKey, type Store } from "./support/store";

const markup = "<img src=x onerror=alert(1)>";

/** Stores objects, and makes the store notice changes quickly. */
async function fill(store: Store, api: Api) {
  await store.ballast("settings", "--heartbeat-interval", "500ms");
  await api.s3("PUT", "/files");
  for (let i = 0; i < 6; i++) await api.s3("PUT", `/files/${i}`, randomBytes(200_000));
}

test("a lost disk with markup in its name is reported and can be removed", async ({
  page,
  request,
  startStore,
  open,
}) => {
  const store = await startStore({ disks: ["a", "b", "c", markup] });
  await fill(store, await Api.login(request, store, rootKey));
  await open("/overview", { store });
  const verdict = page.getByRole("region", { name: "Redundancy" });
  await expect(verdict).toContainText("any 2 directories");

  await rename(join(store.directory, markup), join(store.directory, "away"));
  await expect(verdict).toContainText("Degraded");
  const warning = page.getByRole("listitem").filter({ hasText: `${markup} has failed` });
  await expect(warning).toContainText("ballast disk remove");
  await warning.getByRole("link", { name: "Show disk" }).click();
  const details = page.getByRole("dialog", { name: markup });
  await expect(details).toContainText(/ballast disk add .*Failed/);
  await expect(details.getByRole("term").filter({ hasText: "Chunks" })).toHaveCount(0);
  await expect(page.locator("img[src=x]")).toHaveCount(0);

  await details.getByRole("button", { name: "Remove" }).click();
  await page.getByRole("button", { name: "Remove disk" }).click();
  await expect(page.getByText("3 disks on 1 machine")).toBeVisible();
  await page.getByRole("link", { name: "Overview" }).click();
  await expect(verdict).toContainText("any 2 directories");

  await store.stop();
  await expect(page.getByRole("alert", { name: "This page is out of date" })).toContainText("does not respond");
});

test("disks and background work are not described by stale or ambiguous text @full", async ({
  page,
  startStore,
  open,
}) => {
  const store = await startStore({ disks: ["m1/data", "m2/data"] });
  await editResponses(page, "GetStatus", ({ servers, maintenance: [group] }) => {
    Object.assign(servers[0]?.status ?? {}, { health: "stopping", liveness: "LIVENESS_SUSPECT" });
    Object.assign(group?.state?.repair ?? {}, { chunks_one_left: 5, blocked: ["remove the lost one"] });
    const protection = { converting: true, shards_left: 1, shards_total: 4, bytes_converted: 717 << 20 };
    Object.assign(group?.state ?? {}, { protection });
  });
  await open("/disks", { store });
  await expect(page.locator(".disk-name")).toHaveText(["m1/data", "m2/data"]);
  await expect(page.getByRole("main")).toContainText(/Repairing 5 chunks.*3 of 4 shards converted/);
  await page.getByRole("link", { name: /Unhealthy/i }).click();
  await expect(page.getByRole("dialog")).toContainText("Problem: its server has been stopped");
  await editResponses(page, "ListNodes", ({ nodes }) =>
    nodes.push({ name: "first", address: store.cluster } as Machine),
  );
  await open("/groups", { store });
  await expect(page.getByRole("cell", { name: /^first 127/ })).toHaveCount(2);
  await page.unrouteAll({ behavior: "ignoreErrors" });
});

test("metadata directories are shown with their state, and failed disks are not among them @full", async ({
  page,
  request,
  startStore,
  open,
}) => {
  const store = await startStore({ flags: ["--metadata", "ssd1", "ssd2"] });
  await fill(store, await Api.login(request, store, rootKey));
  await open("/disks", { store });
  const directories = page.getByRole("list", { name: "Metadata directories" }).getByRole("listitem");
  await expect(directories).toHaveText([/ssd1.*Current$/, /ssd2.*Current$/]);
  await expect(page.getByText("3 disks on 1 machine")).toBeVisible();

  await rename(join(store.directory, "ssd1"), join(store.directory, "away1"));
  await rename(join(store.directory, "disk3"), join(store.directory, "away2"));
  await expect(page.getByRole("link", { name: /disk3: failed/ })).toBeVisible();
  await expect(directories).toHaveText([/ssd1.*Failed$/, /ssd2.*Current$/]);
});

test("a disk is drained, with a reason while that cannot end @full", async ({ page, request, startStore, open }) => {
  const store = await startStore();
  await fill(store, await Api.login(request, store, rootKey));
  await open("/disks", { store });
  await page.getByRole("link", { name: /disk3: healthy/ }).click();
  const details = page.getByRole("dialog", { name: /disk3$/ });

  await details.getByRole("button", { name: "Remove" }).click();
  await page.getByRole("button", { name: "Remove disk" }).click();
  await expect(page.getByRole("alert", { name: "Not removed" })).toContainText("fewer copies than configured");
  const force = page.getByLabel("Remove it even if data is lost");
  await expect(force).toBeHidden();
  const message = "it holds the only copy: start it, or use --force to accept their loss";
  await page.route("**/RemoveServers", (route) => route.fulfill({ status: 409, json: { error: "Conflict", message } }));
  await page.getByRole("button", { name: "Remove disk" }).click();
  await expect(force).not.toBeChecked();
  await page.getByRole("button", { name: "Cancel" }).click();

  // Three copies do not fit on the other two disks.
  await details.getByRole("button", { name: "Drain" }).click();
  const question = page.getByRole("dialog", { name: /^Drain / });
  await expect(question).toContainText("convert stored objects");
  await page.keyboard.press("Escape");
  await expect(question).toBeHidden();
  expect(JSON.stringify(await store.ballast("disk", "list"))).not.toContain('"state":"draining"');
  await details.getByRole("button", { name: "Drain" }).click();
  await question.getByRole("button", { name: "Drain disk" }).click();
  await expect(page.getByText("new objects now get 2 of 3 copies")).toBeVisible();
  await expect(details).toContainText("Waiting:");
  await store.ballast("settings", "--default-replicas", "2");
  await expect(details).toContainText("It holds no more data");

  await details.getByRole("button", { name: "Return to service" }).click();
  await expect(details).toContainText("Healthy");
  const [servers] = await store.ballast<{ state: string }[]>("disk", "list");
  expect(servers?.map((server) => server.state)).toEqual(["active", "active", "active"]);
});

test("an invited machine joins, and can be removed @full", async ({ page, startStore, open }) => {
  test.skip(Object.keys(networkInterfaces()).join() !== "lo", "an invitation opens ports: needs a network namespace");
  const store = await startStore({ disks: ["a"], flags: ["--node-name", "first"] });
  await open("/disks", { store });
  await page.getByRole("button", { name: "Add a machine" }).click();
  await page.getByRole("button", { name: "Create invitation" }).click();
  const [, , token = ""] = (await page.getByText(/^ballastd --join/).innerText()).split(" ");
  await expect(page.getByRole("alert", { name: "This invitation works only on this machine" })).toBeVisible();
  await page.keyboard.press("Escape");

  await startStore({ disks: ["b"], flags: ["--join", token, "--node-name", "second"] });
  await expect(page.getByRole("region", { name: "second" }).getByRole("link", { name: /b: healthy/ })).toBeVisible();

  await page.getByRole("link", { name: "Overview" }).click();
  await expect(page.getByRole("region", { name: "Redundancy" })).toContainText("machine");
  await page.getByRole("link", { name: "Manage" }).click();

  await store.ballast("settings", "--default-replicas", "1", "--min-replicas", "1");
  await page.getByRole("button", { name: "Remove machine second" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Remove machine" }).click();
  await expect(page.getByText("1 disk on 1 machine")).toBeVisible();
});

test("a thousand disks are searchable, and rebalancing shows its time left @full", async ({ page, open }) => {
  // The real status, with many copies of its first server and a rebalancing plan.
  await editResponses(page, "GetStatus", (status) => {
    const first = status.servers[0] as Required<Server>;
    status.servers = Array.from({ length: 1000 }, (_, i) => ({
      registered: {
        ...first.registered,
        server_id: `id${i}`,
        name: `/srv/disk${i % 10}`,
        address: `host${Math.floor(i / 10)}:${7600 + (i % 10)}`,
      },
      status: { ...first.status, liveness: i === 987 ? "LIVENESS_DEAD" : "LIVENESS_ALIVE" },
    }));
    const plan = { phase: "PHASE_MOVING", bytes_planned: 4 << 20, bytes_moved: 1 << 20, eta_ms: 300_000 };
    Object.assign(status.maintenance[0]?.state?.rebalance ?? {}, plan);
  });
  await open("/disks");
  await expect(page.getByText("1,000 disks on 100 machines")).toBeVisible();
  await expect(page.getByText("1.0 MiB of 4.0 MiB moved · 5 min left")).toBeVisible();
  await expect(page.locator("[role=toolbar] button")).toHaveCount(1000);

  await page.getByLabel("Find disks").fill("failed");
  await expect(page.locator("[role=toolbar] button")).toHaveCount(1);
  await expect(page.getByRole("link", { name: "host98:/srv/disk7: failed" })).toBeVisible();
  await page.getByRole("button", { name: "Stop rebalancing" }).click();
  await expect(page.getByText("Rebalancing stops.")).toBeVisible();
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
