// SPDX-License-Identifier: Apache-2.0
"use strict";

const { release } = require("./buffers");

const WRITES_IN_FLIGHT_MAX = 4;
const UNSYNCED_BYTES_MIN = 8 << 20;

/** @typedef {import("node:fs/promises").FileHandle} FileHandle */

/**
 * @param {FileHandle} file
 * @param {Buffer} piece
 */
async function writeAll(file, piece) {
  for (let at = 0; at < piece.length;) at += (await file.write(piece, at)).bytesWritten;
  release(piece);
}

/**
 * Writes and releases the pieces. Receiving, writing and syncing overlap.
 * @param {FileHandle} file
 * @param {AsyncIterable<Buffer>} pieces
 * @param {boolean} sync
 */
async function writePieces(file, pieces, sync) {
  /** @type {Promise<void>[]} Each starts after the one before it. */
  const writes = [];
  /** @type {Promise<void> | undefined} It stays after a failure, because the kernel reports that only once. */
  let syncing;
  let unsynced = 0;
  try {
    for await (const piece of pieces) {
      unsynced += piece.length;
      const write = Promise.resolve(writes.at(-1)).then(() => writeAll(file, piece));
      write.catch(() => {}); // it is awaited later
      if (writes.push(write) === WRITES_IN_FLIGHT_MAX) await writes.shift();
      if (!sync || syncing || unsynced < UNSYNCED_BYTES_MIN) continue;
      unsynced = 0;
      syncing = file.datasync().then(() => {
        syncing = undefined;
      });
      syncing.catch(() => {});
    }
    await writes.at(-1);
    await syncing;
    if (sync) await file.sync();
  } finally {
    await Promise.allSettled([...writes, syncing]);
  }
}

module.exports = { writePieces };
