// SPDX-License-Identifier: Apache-2.0
"use strict";

const fs = require("node:fs/promises");
const { MessageChannel } = require("node:worker_threads");

const RELEASED_BYTES_MIN = 256 << 10;
const POPULATED_BYTES = 4 << 20; // at a time
const OWN_MAPPING_BYTES_MIN = 32 << 20; // glibc never reuses memory for a block of this size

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

/**
 * Joins and releases the pieces. Page faults in a large result would cost half as much as the transfer, so Node's
 * thread pool takes them, by reading zeros into the result ahead of the pieces.
 * @param {AsyncIterable<Buffer>} pieces
 * @param {number} length Of all pieces.
 */
async function join(pieces, length) {
  const data = Buffer.allocUnsafe(length);
  const zeros = length < OWN_MAPPING_BYTES_MIN ? undefined : await fs.open("/dev/zero").catch(() => undefined);
  let filled = 0;
  let populated = zeros ? 0 : length; // no read is in flight below it
  const populate = () => zeros?.read(data.subarray(populated, populated + POPULATED_BYTES)).catch(() => {});
  let populating = populate();
  try {
    for await (const piece of pieces) {
      while (populated < filled + piece.length) {
        await populating;
        populated += POPULATED_BYTES;
        populating = populate();
      }
      filled += piece.copy(data, filled);
      release(piece);
    }
    return data;
  } finally {
    await zeros?.close();
  }
}

module.exports = { join, release };
