// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "./support/fixtures";
import { joinSecondGroup } from "./support/secondGroup";

test("shards follow a second group, and a stuck migration says why", async ({ page, startStore, open }) => {
  const store = await startStore({ disks: ["a"] });
  await open("/groups", { store });
  await expect(page.getByRole("region", { name: "Group 1" })).toContainText("256 shards");
  await page.getByRole("button", { name: "Shard 7: group 1" }).click();
  await expect(page.getByText(/^Shard 7: group 1; \d+ objects?, 0 chunks$/)).toBeVisible();

  const master = await joinSecondGroup(store);
  try {
    await expect(page.getByRole("region", { name: "Group 2" })).toContainText("128 shards");
    await expect(page.getByRole("button", { name: /^Shard \d+: group 2$/ })).toHaveCount(128);
  } finally {
    master.kill("SIGKILL");
  }

  const [map] = await store.ballast<{ shards: { shard: number; group_id: number }[] }>("shards");
  const shard = map?.shards.find((one) => one.group_id === 1)?.shard;
  await store.ballast("shard", "move", `${shard}`, "2", "--no-wait");
  await expect(page.getByRole("region", { name: "Group 2" })).toContainText("No leader");
  const migrations = page.getByRole("region", { name: "Migrations" });
  await expect(migrations).toContainText(`Shard ${shard}: group 1 to group 2`);
  await expect(migrations).toContainText("Waiting for group 2");
});
