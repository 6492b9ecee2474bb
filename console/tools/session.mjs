// SPDX-License-Identifier: Apache-2.0

import { chromium } from "@playwright/test";
import { launchOptions } from "./chromium.mjs";

/** Starts Chromium, and runs `work` with a function that opens a logged-in page with an empty cache. */
export async function withConsole(url, work) {
  const browser = await chromium.launch(launchOptions(new URL(url).hostname));
  const newPage = async (options) => {
    const page = await browser.newPage({ baseURL: url, viewport: { width: 1360, height: 900 }, ...options });
    const response = await page.request.post("/api/login", {
      data: { access_key: process.env.AWS_ACCESS_KEY_ID, secret_key: process.env.AWS_SECRET_ACCESS_KEY },
      headers: { "X-Ballast-Csrf": "login", Origin: url },
    });
    if (!response.ok()) throw new Error(`login failed: ${await response.text()}`);
    page.setDefaultTimeout(120_000);
    return page;
  };
  try {
    await work(newPage);
  } finally {
    await browser.close();
  }
}
