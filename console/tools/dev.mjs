// SPDX-License-Identifier: Apache-2.0
// Usage: npm run dev -- [CONSOLE_URL [PORT]]. Rebuilds the console whenever its page is loaded.

import { fileURLToPath } from "node:url";
import { bundle } from "./bundle.mjs";
import { startProxy } from "./proxy.mjs";

const [upstream = "http://127.0.0.1:9001", port = "0"] = process.argv.slice(2);
const directory = fileURLToPath(new URL("../dist", import.meta.url));
const { url } = await startProxy({ directory, upstream, port: Number(port), beforePage: () => bundle(directory) });
console.log(`${url} serves the working tree, with the API of ${upstream}`);
