// SPDX-License-Identifier: Apache-2.0

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

// The shell comes first: it renders the same pages, but starts no window interface for each test.
const programs = ["chromium-headless-shell", "chromium"];

/** Playwright's options for the system's Chromium, which then reaches no address but `host`. */
export function launchOptions(host) {
  const directories = (process.env.PATH ?? "").split(delimiter);
  const executablePath = programs
    .flatMap((program) => directories.map((directory) => join(directory, program)))
    .find(existsSync);
  if (!executablePath) throw new Error(`neither ${programs.join(" nor ")} is on PATH`);
  const args = [
    "--disable-background-networking",
    "--no-proxy-server",
    `--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE ${host}`,
  ];
  return { executablePath, args };
}
