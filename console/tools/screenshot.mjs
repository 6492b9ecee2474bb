// SPDX-License-Identifier: Apache-2.0

// Usage: screenshot.mjs URL SHOTS, for ./dev screenshots. SHOTS is a JSON array of
// {path, route, selector, scheme, height}; each picture is taken once its selector matches.

import { withConsole } from "./session.mjs";

const [url, shots] = process.argv.slice(2);
await withConsole(url, async (newPage) => {
  for (const { path, route, selector, scheme, height } of JSON.parse(shots)) {
    const viewport = { width: 1360, height };
    const page = await newPage({ viewport, colorScheme: scheme, deviceScaleFactor: 1.5, reducedMotion: "reduce" });
    await page.goto(`/#${route}`, { waitUntil: "networkidle" });
    await page.locator(selector).first().waitFor();
    await page.screenshot({ path, animations: "disabled" });
    await page.close();
  }
});
