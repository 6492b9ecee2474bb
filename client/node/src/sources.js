// SPDX-License-Identifier: Apache-2.0
"use strict";
// The content of a put, in pieces that each fit a message.

const { invalidArgument } = require("./errors");

const PIECE_BYTES = 1 << 20;
const REPLAYED_PIECES_MAX = 4;

/**
 * @typedef {object} Source
 * @property {number | undefined} size
 * @property {() => Iterable<Uint8Array> | AsyncIterable<Uint8Array>} pieces From the start, for each attempt.
 * @property {() => boolean} restartable
 * @property {() => void} [close]
 */

/**
 * @param {import("../types").Body} body
 * @param {number | undefined} size
 * @returns {Source}
 */
function sourceOf(body, size) {
  if (typeof body === "string") return sourceOf(Buffer.from(body), size);
  if (typeof body === "function") return { size, pieces: () => rechunk(body()), restartable: () => true };
  if (body instanceof Uint8Array)
    return { size: size ?? body.length, pieces: () => slices(body), restartable: () => true };
  if (Symbol.asyncIterator in Object(body) || Symbol.iterator in Object(body)) return streamSource(body, size);
  throw invalidArgument("the body must be bytes, a string, a stream or a function that returns a stream");
}

/**
 * @param {import("node:fs/promises").FileHandle} file
 * @returns {Promise<Source>}
 */
async function fileSource(file) {
  const status = await file.stat();
  // Pipes and the files of /proc have no size.
  if (!status.isFile() || status.size === 0)
    return streamSource(file.createReadStream({ autoClose: false }), undefined);
  async function* pieces() {
    for (let position = 0; position < status.size;) {
      const piece = Buffer.allocUnsafe(Math.min(PIECE_BYTES, status.size - position));
      const { bytesRead } = await file.read(piece, 0, piece.length, position);
      if (bytesRead === 0) return;
      position += bytesRead;
      yield piece.subarray(0, bytesRead);
    }
  }
  return { size: status.size, pieces, restartable: () => true };
}

/**
 * A stream can be read only once. Its first pieces are kept, so that a short one, or one that a server refuses at
 * once, can still go to another machine.
 * @param {import("../types").Chunks} chunks
 * @param {number | undefined} size
 * @returns {Source}
 */
function streamSource(chunks, size) {
  const reader = rechunk(chunks);
  const stream = /** @type {Partial<import("node:stream").Readable>} */ (chunks);
  // An error before the first read would end the process; reading reports it.
  stream.on?.("error", () => {});
  /** @type {Promise<IteratorResult<Uint8Array>>[] | undefined} */
  let kept = [];
  let attempts = 0;
  async function* replay(/** @type {number} */ attempt) {
    for (let index = 0; attempt === attempts; ++index) {
      if (index > REPLAYED_PIECES_MAX) kept = undefined;
      const next = kept?.[index] ?? reader.next();
      if (kept) kept[index] = next;
      const { done, value } = await next;
      if (done) return;
      yield value;
    }
    throw new Error("a later attempt reads the stream");
  }
  return {
    size,
    pieces: () => replay(++attempts),
    restartable: () => kept !== undefined,
    close() {
      stream.destroy?.();
      reader.return().catch(() => {});
    },
  };
}

/** @param {Uint8Array} bytes */
function* slices(bytes) {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES);
}

/**
 * Copies, because a producer may reuse its buffer.
 * @param {import("../types").Chunks} chunks
 * @returns {AsyncGenerator<Uint8Array, void, void>}
 */
async function* rechunk(chunks) {
  let piece = Buffer.allocUnsafe(PIECE_BYTES);
  let filled = 0;
  for await (const chunk of chunks) {
    const bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    if (!(bytes instanceof Uint8Array)) throw invalidArgument("the stream must consist of bytes or strings");
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + PIECE_BYTES - filled);
      piece.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled < PIECE_BYTES) continue;
      yield piece;
      piece = Buffer.allocUnsafe(PIECE_BYTES);
      filled = 0;
    }
  }
  if (filled > 0) yield piece.subarray(0, filled);
}

module.exports = { fileSource, sourceOf };
