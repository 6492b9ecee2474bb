// SPDX-License-Identifier: Apache-2.0

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { test as base } from "./fixtures";
import { programs } from "./store";

const script = fileURLToPath(new URL("service_process.py", import.meta.url));

/** Calls a method of the server's class in tests/harness, or reads an attribute. */
type Service = <Result = string>(member: string, ...values: unknown[]) => Promise<Result>;

/** `startService` skips the test if the server is not installed. */
export const test = base.extend<{ startService: (kind: string) => Promise<Service> }>({
  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the dependencies from this pattern.
  startService: async ({}, use, info) => {
    const stops: (() => Promise<unknown>)[] = [];
    await use(async (kind) => {
      const env = { ...process.env, BALLAST_BIN: programs };
      const child = spawn("python3", ["-B", script, kind], { env, stdio: ["pipe", "pipe", "inherit"] });
      const exit = once(child, "exit");
      stops.push(() => {
        child.stdin.end();
        return exit;
      });
      const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
      const next = async () => JSON.parse((await lines.next()).value ?? "");
      const absent = await next();
      info.skip(absent !== null, absent);
      return (...call) => {
        child.stdin.write(`${JSON.stringify(call)}\n`);
        return next();
      };
    });
    for (const stop of stops) await stop();
  },
});
