// SPDX-License-Identifier: Apache-2.0
// Usage: node build.mjs OUT. Writes index.html, console.js, console.css and favicon.svg to OUT.

import { bundle } from "./tools/bundle.mjs";

if (process.argv.length !== 3) {
  console.error("Usage: node build.mjs OUT");
  process.exit(2);
}
await bundle(process.argv[2]);
