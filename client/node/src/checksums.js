// SPDX-License-Identifier: Apache-2.0
"use strict";
// CRC32C and XXH64, which Node lacks. examples/node uses this file too, so it must load without any package.

const TABLE = new Uint32Array(256).map((_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; ++bit) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  return crc;
});

/** @param {Uint8Array} data */
function portableCrc32c(data, previous = 0) {
  let crc = ~previous;
  for (let i = 0; i < data.length; ++i) {
    crc = /** @type {number} */ (TABLE[(crc ^ /** @type {number} */ (data[i])) & 0xff]) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

function nativeCrc32c() {
  try {
    return require("@node-rs/crc32").crc32c;
  } catch {
    return undefined; // an optional dependency, without binaries for some platforms
  }
}

/**
 * The CRC32C of `data`, or of the bytes that `previous` is of, followed by `data`.
 * @type {(data: Uint8Array, previous?: number) => number}
 */
const crc32c = nativeCrc32c() ?? portableCrc32c;

const MASK = (1n << 64n) - 1n;
const P1 = 0x9e3779b185ebca87n;
const P2 = 0xc2b2ae3d27d4eb4fn;
const P3 = 0x165667b19e3779f9n;
const P4 = 0x85ebca77c2b2ae63n;
const P5 = 0x27d4eb2f165667c5n;

/** @typedef {(a: bigint, b: bigint) => bigint} Operator */
/** @type {Operator} */
const times = (a, b) => (a * b) & MASK;
/** @type {Operator} */
const left = (x, bits) => ((x << bits) | (x >> (64n - bits))) & MASK;
/** @type {Operator} */
const round = (sum, lane) => times(left((sum + times(lane, P2)) & MASK, 31n), P1);

/**
 * XXH64 with seed 0.
 * @param {Buffer} data
 */
function xxh64(data) {
  let hash = P5;
  let at = 0;
  if (data.length >= 32) {
    let [a, b, c, d] = [(P1 + P2) & MASK, P2, 0n, (MASK + 1n - P1) & MASK];
    for (; at + 32 <= data.length; at += 32) {
      a = round(a, data.readBigUInt64LE(at));
      b = round(b, data.readBigUInt64LE(at + 8));
      c = round(c, data.readBigUInt64LE(at + 16));
      d = round(d, data.readBigUInt64LE(at + 24));
    }
    hash = (left(a, 1n) + left(b, 7n) + left(c, 12n) + left(d, 18n)) & MASK;
    for (const sum of [a, b, c, d]) hash = (times(hash ^ round(0n, sum), P1) + P4) & MASK;
  }
  hash = (hash + BigInt(data.length)) & MASK;
  for (; at + 8 <= data.length; at += 8) {
    hash = (times(left(hash ^ round(0n, data.readBigUInt64LE(at)), 27n), P1) + P4) & MASK;
  }
  if (at + 4 <= data.length) {
    hash = (times(left(hash ^ times(BigInt(data.readUInt32LE(at)), P1), 23n), P2) + P3) & MASK;
    at += 4;
  }
  for (; at < data.length; ++at) {
    hash = times(left(hash ^ times(BigInt(data.readUInt8(at)), P5), 11n), P1);
  }
  hash = times(hash ^ (hash >> 33n), P2);
  hash = times(hash ^ (hash >> 29n), P3);
  return hash ^ (hash >> 32n);
}

module.exports = { crc32c, portableCrc32c, xxh64 };
