// SPDX-License-Identifier: Apache-2.0

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test as base, expect, type Page } from "@playwright/test";
import Provider from "oidc-provider";
import { launchOptions } from "../tools/chromium.mjs";
import { Store } from "./support/store";

// The provider is on another site than the console, so that the browser applies SameSite.
const PROVIDER_HOST = "127.0.0.2";
const SECRET = "a secret with + and %";
const policies: Record<string, string> = { ann: "consoleAdmin", bob: "unknown" };

// Not the usual fixtures, which fail a page that leaves the console's origin.
const test = base.extend<object, { store: Store }>({
  store: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the dependencies from this pattern.
    async ({}, use) => {
      const store = new Store();
      const server = createServer();
      try {
        await store.start({ disks: ["disk"] });
        await once(server.listen(0, PROVIDER_HOST), "listening");
        const issuer = `http://${PROVIDER_HOST}:${(server.address() as AddressInfo).port}`;
        const redirect = `${store.url}/oauth_callback`;
        const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
        const provider = new Provider(issuer, {
          clients: [{ client_id: "ballast", client_secret: SECRET, redirect_uris: [redirect] }],
          jwks: { keys: [privateKey.export({ format: "jwk" })] },
          pkce: { required: () => true },
          claims: { profile: ["preferred_username", "policy"] },
          findAccount: (_context, id) => ({
            accountId: id,
            claims: () => ({ sub: id, preferred_username: `<b>${id}</b>`, policy: policies[id] }),
          }),
        });
        server.on("request", provider.callback());
        await writeFile(join(store.directory, "secret"), SECRET);
        await store.ballast(
          ...["openid", "add", "sso", "--display-name", "Company", "--claim-userinfo"],
          ...["--config-url", `${issuer}/.well-known/openid-configuration`, "--redirect-uri", redirect],
          ...["--client-id", "ballast", "--client-secret-file", "secret"],
        );
        await use(store);
      } finally {
        server.close();
        server.closeAllConnections();
        await store.remove();
      }
    },
    { scope: "worker" },
  ],
});

test.use({ launchOptions: launchOptions("127.0.0.*") });

async function begin(page: Page, store: Store) {
  // The provider's pages import a font.
  await page.route(/^https:/, (route) => route.abort());
  await page.goto(store.url);
  await page.getByRole("button", { name: "Continue with Company" }).click();
}

async function signIn(page: Page, name: string) {
  await page.locator("[name=login]").fill(name);
  await page.locator("[name=password]").fill("any");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue", exact: true }).click();
}

test("a user logs in at the provider, has the claim's rights, and logs out", async ({ page, store }) => {
  await begin(page, store);
  await signIn(page, "ann");
  await expect(page.locator(".sidebar-session")).toHaveText("<b>ann</b>Administrator");
  expect(page.url()).not.toContain("code=");
  await page.reload();
  await page.getByRole("button", { name: "Log out" }).click();
  await expect(page.getByRole("button", { name: "Continue with Company" })).toBeVisible();
  expect(await page.context().cookies(`${store.url}/api/session`)).toEqual([]);
});

test("the login page says why a user is refused @full", async ({ page, store }) => {
  await begin(page, store);
  await signIn(page, "bob");
  await expect(page.getByRole("alert")).toContainText("claim 'policy' names no policy");
  await page.reload();
  await expect(page.getByRole("button", { name: "Continue with Company" })).toBeVisible();
  await expect(page.getByRole("alert")).toHaveCount(0);
});

test("the login page says that the user cancelled @full", async ({ page, store }) => {
  await begin(page, store);
  await page.getByRole("link", { name: "Cancel" }).click();
  await expect(page.getByRole("alert")).toContainText("access_denied");
});
