// SPDX-License-Identifier: Apache-2.0
"use strict";

const { MessageChannel } = require("node:worker_threads");

const RELEASED_BYTES_MIN = 256 << 10;

/** @type {import("node:worker_threads").MessagePort | undefined} */
let closedPort;

/**
 * Frees a large message at once, after which all views of it are empty. Left to V8, every few dozen messages would
 * cause a full garbage collection.
 * @param {Uint8Array} view Of a message that only the caller refers to.
 */
function release(view) {
  // A smaller Buffer may share its memory with others.
  if (view.length < Math.max(RELEASED_BYTES_MIN, Buffer.poolSize)) return;
  if (!closedPort) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  closedPort.postMessage(null, [/** @type {ArrayBuffer} */ (view.buffer)]);
}

module.exports = { release };
