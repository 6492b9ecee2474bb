// SPDX-License-Identifier: Apache-2.0

import { readdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";

const packageDirectory = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;

/** A JavaScript comment with the license of every npm package that one of `files` belongs to. */
export async function licenseNotices(files) {
  const directories = new Set(files.flatMap((file) => file.match(packageDirectory) ?? []));
  const packagesByText = new Map();
  const add = (text, name) => packagesByText.set(text, [...(packagesByText.get(text) ?? []), name]);
  for (const directory of [...directories].sort()) {
    const { name, version, license } = JSON.parse(await readFile(join(directory, "package.json"), "utf8"));
    const file = (await readdir(directory)).find((entry) => /^licen[cs]e/i.test(entry));
    const text = file ? (await readFile(join(directory, file), "utf8")).trim() : `License: ${license}`;
    add(text, `${name} ${version}`);
  }
  // A package's fonts and WebAssembly modules have their own licenses beside them.
  for (const directory of new Set(files.filter((file) => /\.(wasm|pfb)$/.test(file)).map(dirname))) {
    for (const file of (await readdir(directory)).filter((entry) => /^LICENSE_.*(JBIG2|OPENJPEG|FOXIT)$/.test(entry))) {
      add((await readFile(join(directory, file), "utf8")).trim(), file);
    }
  }
  const notices = [...packagesByText].map(([text, names]) => `${names.join(", ")}\n\n${text}`);
  return `/*! Third-party software in the Ballast console\n\n${notices.join("\n\n----\n\n").replaceAll("*/", "* /")}\n*/\n`;
}
