// SPDX-License-Identifier: Apache-2.0

import { appendFile, copyFile, mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { licenseNotices } from "./licenses.mjs";

const top = fileURLToPath(new URL("..", import.meta.url));

/** Builds the console's files into the directory `out`. */
export async function bundle(out) {
  await mkdir(out, { recursive: true });
  const options = {
    absWorkingDir: top,
    outdir: resolve(out),
    bundle: true,
    minify: true,
    metafile: true,
    legalComments: "none",
    target: ["es2022", "chrome111", "firefox115", "safari16.4"],
    define: { "process.env.NODE_ENV": '"production"' },
    loader: { ".wasm": "binary", ".pfb": "binary" },
    logLevel: "warning",
  };
  const builds = await Promise.all([
    build({ ...options, entryPoints: { console: "src/main.tsx" } }),
    // Only a preview loads these two.
    build({
      ...options,
      entryPoints: { pdf: "src/pdf/open.ts", pdf_worker: "pdfjs-dist/legacy/build/pdf.worker.mjs" },
      format: "esm",
    }),
  ]);
  const bundled = builds
    .flatMap(({ metafile }) => Object.values(metafile.outputs))
    .flatMap((output) => Object.entries(output.inputs))
    .filter(([, input]) => input.bytesInOutput > 0)
    .map(([path]) => resolve(top, path));
  await appendFile(join(out, "console.js"), await licenseNotices(bundled));
  for (const name of ["index.html", "favicon.svg"]) {
    await copyFile(join(top, "static", name), join(out, name));
  }
}
