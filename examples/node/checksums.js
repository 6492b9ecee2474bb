// SPDX-License-Identifier: Apache-2.0
'use strict';
// The two functions that a client needs and Node does not have: docs/reference/clients.md has test vectors.

const TABLE = new Uint32Array(256).map((_, byte) => {
  for (let bit = 0; bit < 8; ++bit) byte = byte & 1 ? (byte >>> 1) ^ 0x82f63b78 : byte >>> 1;
  return byte;
});

/** CRC32C of `data`, or of what `crc` is of and `data` after it. */
function crc32c(data, crc = 0) {
  crc = ~crc;
  for (let i = 0; i < data.length; ++i) crc = TABLE[(crc ^ data[i]) & 0xff] ^ (crc >>> 8);
  return ~crc >>> 0;
}

const MASK = (1n << 64n) - 1n;
const P1 = 0x9e3779b185ebca87n;
const P2 = 0xc2b2ae3d27d4eb4fn;
const P3 = 0x165667b19e3779f9n;
const P4 = 0x85ebca77c2b2ae63n;
const P5 = 0x27d4eb2f165667c5n;
const times = (a, b) => (a * b) & MASK;
const left = (x, bits) => ((x << bits) | (x >> (64n - bits))) & MASK;
const round = (acc, lane) => times(left((acc + times(lane, P2)) & MASK, 31n), P1);

/** XXH64 with seed 0, a BigInt. */
function xxh64(data) {
  let hash = P5;
  let at = 0;
  if (data.length >= 32) {
    const acc = [(P1 + P2) & MASK, P2, 0n, (MASK + 1n - P1) & MASK];
    for (; at + 32 <= data.length; at += 32) {
      for (let i = 0; i < 4; ++i) acc[i] = round(acc[i], data.readBigUInt64LE(at + 8 * i));
    }
    hash = (left(acc[0], 1n) + left(acc[1], 7n) + left(acc[2], 12n) + left(acc[3], 18n)) & MASK;
    for (const a of acc) hash = (times(hash ^ round(0n, a), P1) + P4) & MASK;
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
    hash = times(left(hash ^ times(BigInt(data[at]), P5), 11n), P1);
  }
  hash = times(hash ^ (hash >> 33n), P2);
  hash = times(hash ^ (hash >> 29n), P3);
  return hash ^ (hash >> 32n);
}

module.exports = {crc32c, xxh64};
