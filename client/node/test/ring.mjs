// SPDX-License-Identifier: Apache-2.0
// VECTORS names docs/reference/hash_ring_vectors.tsv.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { HashRing, InvalidArgumentError } from "ballast-store";

test("the vectors of the specification hold", () => {
  const rings = new Map();
  let routes = 0;
  for (const line of readFileSync(process.env.VECTORS, "utf8").split("\n")) {
    const [kind, name, ...fields] = line.split("\t");
    if (kind === "ring") {
      const servers = fields.map((field) => /^(.*)=(\d+)$/.exec(field)).map(([, id, points]) => [id, Number(points)]);
      rings.set(name, new HashRing(servers));
    } else if (kind === "route") {
      const key = fields[0] === "<empty>" ? "" : fields[0];
      assert.deepEqual(rings.get(name).successors(key), fields.slice(2), line);
      assert.equal(rings.get(name).route(Buffer.from(key)), fields[2]);
      ++routes;
    }
  }
  assert.ok(routes >= 150);
});

test("only servers with weight get keys", () => {
  assert.equal(HashRing.fromWeights({ silent: 0 }).route("key"), undefined);
  assert.deepEqual(HashRing.fromWeights({ silent: 0, tiny: 1e-9 }).successors("key"), ["tiny"]);
  assert.throws(() => HashRing.fromWeights({ bad: -1 }), InvalidArgumentError);
});
