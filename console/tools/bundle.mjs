// SPDX-License-Identifier: Apache-2.0

import { appendFile, copyFile, mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { licenseNotices } from "./licenses.mjs";

const top = fileURLToPath(new URL("..", import.meta.url));

/** Builds the console's four files into the directory `out`. */
export async function bundle(out) {
  await mkdir(out, { recursive: true });
  const { metafile } = await build({
    absWorkingDir: top,
    entryPoints: { console: "src/main.tsx" },
    outdir: resolve(out),
    bundle: true,
    minify: true,
    metafile: true,
    legalComments: "none",
    target: ["es2022", "chrome111", "firefox115", "safari16.4"],
    define: { "process.env.NODE_ENV": '"production"' },
    logLevel: "warning",
  });
  const bundled = Object.values(metafile.outputs)
    .flatMap((output) => Object.entries(output.inputs))
    .filter(([, input]) => input.bytesInOutput > 0)
    .map(([path]) => resolve(top, path));
  await appendFile(join(out, "console.js"), await licenseNotices(bundled));
  for (const name of ["index.html", "favicon.svg"]) {
    await copyFile(join(top, "static", name), join(out, name));
  }
}
