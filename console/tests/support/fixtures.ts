// SPDX-License-Identifier: Apache-2.0

import { test as base, expect } from "@playwright/test";
import { Api } from "./api";
import { type Key, rootKey, Store, type StoreOptions } from "./store";

interface TestFixtures {
  /** The root key's session with `store`, separate from the page's. */
  api: Api;
  /** Logs the page in and opens a route such as "/buckets". The defaults are the root key and `store`. */
  open: (route: string, options?: { key?: Key; store?: Store }) => Promise<void>;
  /** Starts a store for this test alone. */
  startStore: (options?: StoreOptions) => Promise<Store>;
}

/** Every test fails on a CSP violation, an uncaught error, a JavaScript dialog, or a request to another origin. */
export const test = base.extend<TestFixtures, { store: Store }>({
  /** Shared by all tests, which therefore use their own names for buckets and users. */
  store: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the dependencies from this pattern.
    async ({}, use) => {
      const store = new Store();
      try {
        await use(await store.start());
      } finally {
        await store.remove();
      }
    },
    { scope: "worker" },
  ],

  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the dependencies from this pattern.
  startStore: async ({}, use) => {
    const stores: Store[] = [];
    await use((options) => {
      const store = new Store();
      stores.push(store);
      return store.start(options);
    });
    for (const store of stores) await store.remove();
  },

  api: async ({ request, store }, use) => use(await Api.login(request, store, rootKey)),

  page: async ({ page }, use) => {
    const problems: string[] = [];
    await page.exposeFunction("reportViolation", (text: string) => problems.push(`CSP violation: ${text}`));
    await page.addInitScript(
      "addEventListener('securitypolicyviolation', (e) => reportViolation(e.violatedDirective + ' ' + e.blockedURI))",
    );
    page.on("pageerror", (error) => problems.push(`uncaught: ${error.stack}`));
    page.on("dialog", (dialog) => {
      if (dialog.type() !== "beforeunload") problems.push(`dialog: ${dialog.message()}`);
      return dialog.accept();
    });
    page.on("request", (request) => {
      const url = new URL(request.url());
      if (request.isNavigationRequest() && page.url() === "about:blank") return;
      if (url.protocol !== "data:" && url.origin !== new URL(page.url()).origin) problems.push(`request to ${url}`);
    });
    await use(page);
    expect(problems).toEqual([]);
  },

  open: async ({ page, store: shared }, use) => {
    await use(async (route, { key = rootKey, store = shared } = {}) => {
      await page.goto("about:blank");
      await Api.login(page.request, store, key);
      await page.goto(`${store.url}/#${route}`);
    });
  },
});

export { expect };
