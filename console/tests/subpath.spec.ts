// SPDX-License-Identifier: Apache-2.0

import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "./support/fixtures";
import { rootKey } from "./support/store";

const PREFIX = "/tools/ballast";

test("the console works under a path that a proxy removes @full", async ({ page, store }) => {
  const outside: string[] = [];
  const proxy = createServer((incoming, response) => {
    const { url = "", method, headers } = incoming;
    if (!url.startsWith(`${PREFIX}/`)) {
      outside.push(url);
      response.writeHead(404).end();
      return;
    }
    const outgoing = request(store.url + url.slice(PREFIX.length), { method, headers }, (reply) => {
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.rawHeaders));
    });
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  try {
    await page.goto(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}${PREFIX}/#/buckets`);
    await page.getByLabel("Access key").fill(rootKey.access_key);
    const listed = page.waitForResponse(/api\/s3/);
    await page.getByLabel("Secret key").fill(rootKey.secret_key);
    await page.keyboard.press("Enter");
    expect((await listed).status()).toBe(200);
    await page.getByRole("button", { name: "Log out" }).click();
    await expect(page.getByRole("button", { name: "Log in" })).toBeVisible();
    expect(outside).toEqual([]);
  } finally {
    proxy.close();
    proxy.closeAllConnections();
  }
});
