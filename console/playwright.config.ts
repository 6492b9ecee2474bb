// SPDX-License-Identifier: Apache-2.0

import { defineConfig } from "@playwright/test";
import { launchOptions } from "./tools/chromium.mjs";

// A share takes the long cases of the files whose names begin with BALLAST_LONG (tests/schedule/shares.txt).
const ofOtherShares = new RegExp(`^(?!.*\\b(?:${process.env.BALLAST_LONG ?? ""})\\w*\\.spec\\.ts).*@full`);

export default defineConfig({
  testDir: "tests",
  testMatch: "**/*.spec.ts",
  globalSetup: "./tests/support/build.ts",
  grepInvert: process.env.BALLAST_FULL ? ofOtherShares : /@full/,
  workers: 1,
  timeout: 120_000,
  expect: { timeout: 30_000 },
  forbidOnly: true,
  reporter: "list",
  use: {
    launchOptions: launchOptions("127.0.0.1"),
    actionTimeout: 30_000,
    screenshot: "only-on-failure",
    contextOptions: { reducedMotion: "reduce" },
  },
});
