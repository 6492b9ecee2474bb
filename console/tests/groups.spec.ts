// SPDX-License-Identifier: Apache-2.0

import type { Page } from "@playwright/test";
import { expect, test } from "./support/fixtures";
import { joinSecondGroup } from "./support/secondGroup";
import type { Key, Store } from "./support/store";

/** A key that stays valid without group 2. Keys are stored as objects, in a shard that depends on their random id. */
async function createKeyInGroup1(store: Store): Promise<Key> {
  const logOfGroup2 = async () =>
    (await store.ballast<{ members: { applied_index: number }[] }>("status"))[0]?.members[1]?.applied_index;
  for (;;) {
    const before = await logOfGroup2();
    const key = await store.createKey();
    if (before !== undefined && (await logOfGroup2()) === before) return key;
  }
}

/** A shard that is being migrated serves nothing, so it must not hold the key of the session. */
async function findEmptyShardOfGroup1(page: Page): Promise<string> {
  for (const button of await page.getByRole("button", { name: /^Shard \d+: group 1$/ }).all()) {
    const shard = `${(await button.getAttribute("title"))?.match(/\d+/)}`;
    await button.click();
    const details = page.getByText(new RegExp(`^Shard ${shard}: group 1; \\d+ objects?, 0 chunks$`));
    if ((await details.innerText()).includes("; 0 objects")) return shard;
  }
  throw new Error("group 1 has no empty shard");
}

test("shards are shown by group, and a stuck migration says why @full", async ({ page, startStore, open }) => {
  const store = await startStore({ disks: ["a"] });
  const master = await joinSecondGroup(store);
  let shard: string;
  try {
    await open("/groups", { store, key: await createKeyInGroup1(store) });
    await expect(page.getByRole("region", { name: "Group 2" })).toContainText("128 shards");
    await expect(page.getByRole("button", { name: /^Shard \d+: group 2$/ })).toHaveCount(128);
    shard = await findEmptyShardOfGroup1(page);
  } finally {
    master.kill("SIGKILL");
  }

  await store.ballast("shard", "move", shard, "2", "--no-wait");
  await expect(page.getByRole("region", { name: "Group 2" })).toContainText("No leader");
  const migrations = page.getByRole("region", { name: "Migrations" });
  await expect(migrations).toContainText(`Shard ${shard}: group 1 to group 2`);
  await expect(migrations).toContainText("Waiting for group 2");
  await page.getByRole("link", { name: "Overview" }).click();
  await expect(page.getByRole("region", { name: "Needs attention" })).toContainText("Group 2 has no leader");
});
