// SPDX-License-Identifier: Apache-2.0

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

const executablePath = (process.env.PATH ?? "")
  .split(delimiter)
  .map((directory) => join(directory, "chromium"))
  .find(existsSync);
if (!executablePath) throw new Error("chromium is not on PATH");

/** The system's Chromium, which can reach only the loopback address. */
export const launchOptions = {
  executablePath,
  args: [
    "--disable-background-networking",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ],
};
