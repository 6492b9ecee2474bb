// SPDX-License-Identifier: Apache-2.0

// Usage: load_time.mjs URL ROUTE SELECTOR COUNT ROUNDS, for ./dev bench console. Prints, as a JSON array, the
// milliseconds from the start of each navigation until a frame with COUNT matching elements has been painted.

import { withConsole } from "./session.mjs";

const [url, route, selector, count, rounds] = process.argv.slice(2);

function watch({ selector, count }) {
  window.appeared = new Promise((resolve) => {
    const check = () => {
      if (document.querySelectorAll(selector).length < count) requestAnimationFrame(check);
      else setTimeout(() => resolve(performance.now())); // runs after this frame
    };
    requestAnimationFrame(check);
  });
}

await withConsole(url, async (newPage) => {
  const times = [];
  while (times.length < Number(rounds)) {
    const page = await newPage();
    await page.addInitScript(watch, { selector, count: Number(count) });
    await page.goto(`/#${route}`, { waitUntil: "commit" });
    times.push(await (await page.waitForFunction(() => window.appeared)).jsonValue());
    await page.close();
  }
  console.log(JSON.stringify(times));
});
