// SPDX-License-Identifier: Apache-2.0

import { fileURLToPath } from "node:url";
import { bundle } from "../../tools/bundle.mjs";

/** With BALLAST_CONSOLE_DEV=1, tests use a build of the working tree instead of the console that ballastd embeds. */
export const devBuild = process.env.BALLAST_CONSOLE_DEV ? fileURLToPath(new URL("../../dist", import.meta.url)) : null;

export default async function buildWorkingTree() {
  if (devBuild) await bundle(devBuild);
}
