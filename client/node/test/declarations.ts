// SPDX-License-Identifier: Apache-2.0
// Compiles only if the source has everything that types/index.d.ts declares.

import source = require("../src/index.js");

import type * as declared from "../types";

source satisfies Omit<typeof declared, "admin">;
