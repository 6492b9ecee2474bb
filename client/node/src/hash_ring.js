// SPDX-License-Identifier: Apache-2.0
"use strict";
// Consistent hashing, as docs/reference/clients.md#route-keys-in-a-pool specifies it.

const { xxh64 } = require("./checksums");
const { checkWholeNumbers, invalidArgument } = require("./errors");

const POINTS_MAX = 1 << 20;

class HashRing {
  /** @type {{position: bigint, server: string}[]} */
  #points = [];
  #serverCount = 0;

  /** @param {Iterable<readonly [string, number]>} servers Ids with their numbers of points. */
  constructor(servers, version = 0) {
    this.version = version;
    const sorted = [...new Map(servers)].sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    for (const [server, points] of sorted) {
      checkWholeNumbers({ points });
      if (points > POINTS_MAX) throw invalidArgument(`a server has at most ${POINTS_MAX} points`);
      if (points > 0) ++this.#serverCount;
      const input = Buffer.concat([Buffer.from(server), Buffer.alloc(4)]);
      for (let number = 0; number < points; ++number) {
        input.writeUInt32LE(number, input.length - 4);
        this.#points.push({ position: xxh64(input), server });
      }
    }
    // The sort is stable, so points at one position stay in the order of their ids.
    this.#points.sort((a, b) => (a.position < b.position ? -1 : a.position > b.position ? 1 : 0));
  }

  /** @param {Record<string, number>} weights */
  static fromWeights(weights, pointsPerWeight = 1024) {
    return new HashRing(
      Object.entries(weights).map(([server, weight]) => {
        if (!(weight >= 0)) throw invalidArgument(`the weight of '${server}' must be at least 0`);
        return [server, weight && Math.min(Math.max(Math.floor(weight * pointsPerWeight + 0.5), 1), POINTS_MAX)];
      }),
    );
  }

  /** @param {import("../types").PoolMembers} pool */
  static fromPool({ servers, version }) {
    return new HashRing(
      servers.map(({ id, points }) => [id, points]),
      version,
    );
  }

  /** @param {string | Uint8Array} key */
  route(key) {
    return this.successors(key, 1)[0];
  }

  /** @param {string | Uint8Array} key */
  successors(key, count = Infinity) {
    const hash = xxh64(Buffer.from(key));
    const pointAt = (/** @type {number} */ index) =>
      /** @type {{position: bigint, server: string}} */ (this.#points[index % this.#points.length]);
    let index = 0;
    for (let end = this.#points.length; index < end;) {
      const middle = (index + end) >>> 1;
      if (pointAt(middle).position < hash) index = middle + 1;
      else end = middle;
    }
    /** @type {Set<string>} */
    const found = new Set();
    while (found.size < Math.min(count, this.#serverCount)) found.add(pointAt(index++).server);
    return [...found];
  }
}

module.exports = { HashRing };
