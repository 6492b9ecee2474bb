// SPDX-License-Identifier: Apache-2.0

import type { UsageReport } from "../src/api/admin_types";
import { Api } from "./support/api";
import { expect, test } from "./support/fixtures";
import { rootKey } from "./support/store";

test("usage is ranked and drawn, and a user sees only their own @full", async ({ page, open, request, startStore }) => {
  const store = await startStore({ disks: ["disk1"] });
  const root = await Api.login(request, store, rootKey);
  await root.s3("PUT", "/large");
  await root.s3("PUT", "/large/k", Buffer.alloc(4096));
  // Traffic is reported only after the endpoint has stored its counts, which it does every 30 seconds.
  const received = async () => (await store.ballast<UsageReport>("usage"))[0]?.rows[0]?.traffic?.received_bytes ?? 0;
  await expect.poll(received, { timeout: 90_000, intervals: [1000] }).toBeGreaterThan(0);
  await store.ballast("user", "create", "alice", "--create-buckets");
  const key = await store.createKey("--user", "alice");
  const alice = await Api.login(request, store, key);
  await alice.s3("PUT", "/growing");
  await alice.s3("PUT", "/growing/k", Buffer.alloc(2048));

  await open("/usage", { store });
  const panel = (name: string) => page.getByRole("region", { name, exact: true });
  await expect(panel("Largest").getByRole("listitem")).toHaveText([/^large4/, "growing2.0 KiB"]);
  // A bucket that was created within the period has grown by its whole size.
  await expect(panel("Fastest-growing").getByRole("listitem")).toHaveText(["large+4.0 KiB", "growing+2.0 KiB"]);
  await expect(panel("Most traffic")).toContainText("large");
  await page.getByRole("button", { name: "growing" }).click();
  await expect(panel("Stored")).toContainText("Now2.0 KiB");
  await page.getByRole("radiogroup", { name: "Rows" }).getByText("Users").click();
  await expect(panel("Largest").getByRole("listitem")).toHaveText([/^ballast4/, "alice2.0 KiB"]);

  await open("/usage", { store, key });
  await expect(page.getByRole("table", { name: "Usage" }).getByRole("button")).toHaveText(["growing"]);
});
