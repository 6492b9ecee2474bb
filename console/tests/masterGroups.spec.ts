// SPDX-License-Identifier: Apache-2.0

import type { MasterGroups, MasterGroupsGroup } from "../src/api/admin_types";
import { describeCount, describeShards, isWorthShowing, progressPct, stateOfGroup } from "../src/cluster/masterGroups";
import { editResponses } from "./support/admin";
import { expect, test } from "./support/fixtures";

const markup = "<img src=x onerror=alert(1)>";

function group(id: number, fields: Partial<MasterGroupsGroup> = {}): MasterGroupsGroup {
  const machines = ["a", "b", "c", "d", "e"].map((letter) => `${letter}${id}`);
  const shards = { shards: 128, shards_coming: 0, shards_going: 0 };
  return { id, state: "active", machines, leader: `a${id}`, voters: 5, ...shards, ...fields };
}

function view(groups: MasterGroupsGroup[], fields: Partial<MasterGroups> = {}): MasterGroups {
  return { groups, steps: [], wanted: groups.length, fixed: 0, limit: "", settled: true, ...fields };
}

test("one group is shown only if there is a reason", () => {
  expect(isWorthShowing(view([group(1)]))).toBe(false);
  expect(isWorthShowing(view([group(1)], { wanted: 2 }))).toBe(true);
  expect(isWorthShowing(view([group(1)], { limit: "too few zones" }))).toBe(true);
  expect(isWorthShowing(view([group(1), group(2)], { wanted: 1 }))).toBe(true);
});

test("groups are described by their number, state and shards", () => {
  expect(describeCount(view([group(1)], { wanted: 2 }))).toBe("1 group, growing to 2 · automatic");
  expect(describeCount(view([group(1), group(5)], { wanted: 1, fixed: 1 }))).toBe(
    "2 groups, shrinking to 1 · fixed at 1",
  );
  expect(stateOfGroup(group(2, { state: "forming", leader: "" })).label).toBe("Forming");
  expect(stateOfGroup(group(2, { state: "merging", leader: "" })).label).toBe("No leader");
  expect(stateOfGroup(group(2, { state: "of a later release" })).label).toBe("of a later release");
  expect(describeShards(group(2, { shards: 0, shards_going: 7 }))).toBe("0 shards, 7 to hand over");
  expect(progressPct("split", group(2, { shards_coming: 32 }))).toBe(75);
  expect(progressPct("split", group(2, { shards: 0 }))).toBeUndefined();
  expect(progressPct("replace", group(2))).toBeUndefined();
});

test("the page of machines follows a split to its end @full", async ({ page, open }) => {
  const joining = group(2, { state: "joining", shards_coming: 32, machines: ["a2", markup] });
  const steps = [{ kind: "split", group: 2, text: "group 2 receives 32 more shards" }];
  let current = view([group(1, { shards_going: 32 }), joining], { steps, settled: false });
  await editResponses(page, "GetStatus", (status) => Object.assign(status, { master_groups: current }));
  await open("/disks");
  const panel = page.getByRole("region", { name: "Master groups" });
  const groups = panel.getByRole("list", { name: "Groups" }).getByRole("listitem");
  await expect(groups).toContainText(["128 shards, 32 to hand over", `a2 (leader), ${markup}`]);
  await expect(panel.getByRole("progressbar", { name: steps[0]?.text })).toHaveAttribute("aria-valuenow", "75");

  current = view([group(1), group(2, { voters: 4 })]);
  await expect(groups).toContainText(["Active", "4 of 5 vote"]);
  await expect(panel.getByRole("list", { name: "Steps in progress" })).toHaveCount(0);
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
