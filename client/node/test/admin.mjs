// SPDX-License-Identifier: Apache-2.0
// Against a secured cluster, with an administrator's credentials and with the access key of the AWS_ variables.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import * as ballast from "ballast-store";

const client = new ballast.Client({ credentials: process.env.ADMINISTRATOR });
const transports = { grpc: client.admin, http: ballast.createAdmin() };

async function all(stream) {
  const results = [];
  for await (const result of stream) results.push(result);
  return results;
}

/** The field names and types, which are the same in two responses even if counters have advanced. */
function shapeOf(value) {
  if (Array.isArray(value)) return value.slice(0, 1).map(shapeOf);
  if (typeof value !== "object") return typeof value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, shapeOf(field)]));
}

test("both transports give the same JSON", async () => {
  const { grpc, http } = transports;
  for (const method of ["describe", "getSettings", "getShardMap", "listKeys", "listUsers", "listPools"]) {
    assert.deepEqual(await grpc[method](), await http[method](), method);
  }
  assert.deepEqual(shapeOf(await grpc.listServers()), shapeOf(await http.listServers()));
  const key = `explained/ü${randomUUID()}`;
  await client.put(key, Buffer.alloc(1 << 20, 1));
  const hexFields = async (admin) => JSON.stringify(await admin.explain({ key })).match(/"(handle|crc32c|key)":[^,]*/g);
  assert.match(String(await hexFields(grpc)), /"handle":"[\da-f]{16}"/);
  assert.deepEqual(await hexFields(grpc), await hexFields(http));
});

for (const [name, admin] of Object.entries(transports)) {
  test(`${name}: a local ring routes as the cluster does`, async () => {
    const pool = randomUUID();
    await admin.createPool({ pool, points_per_weight: 100 });
    await admin.addPoolServers({ pool, servers: ["a", "b", "ü"] });
    await admin.addPoolServers({ pool, servers: ["heavy"], weight: 2.5 });
    await admin.drainPoolServers({ pool, servers: ["b"] });
    const keys = Array.from({ length: 200 }, (_, number) => `schlüssel:${number}`);
    const wanted = (await admin.routeKeys({ pool, keys, count: 3 })).routes.map((route) => route.servers);
    for (const ring of [await client.ring(pool), ballast.HashRing.fromWeights({ a: 1, ü: 1, heavy: 2.5 }, 100)]) {
      assert.deepEqual(
        keys.map((key) => ring.successors(key, 3)),
        wanted,
      );
    }
    await assert.rejects(admin.createPool({ pool, points_per_weight: 5 }), ballast.AlreadyExistsError);
    await admin.deletePool({ pool });
    await assert.rejects(admin.getPool({ pool }), { name: "NotFoundError", reason: "POOL_NOT_FOUND" });
  });

  test(`${name}: streams end, and can be left`, async () => {
    const pieces = await all(admin.backup());
    const bytes = Buffer.concat(pieces.map((piece) => Buffer.from(piece.data, "base64")));
    assert.equal(bytes.length, pieces.at(-1).size_bytes);
    await assert.rejects(all(admin.trace({}, { signal: AbortSignal.timeout(100) })), { name: "TimeoutError" });
  });

  test(`${name}: a bad request is refused`, async () => {
    for (const call of [
      () => admin.getPool({ colour: "red" }),
      () => admin.getPool({ pool: 1 }),
      () => admin.explainShard({ shard: -1 }),
      () => admin.explainShard({ shard: Number.NaN }),
      () => admin.explain({ key: "a", subject: "b" }),
      () => all(admin.watchMaintenance({ task: "DRAIN" })),
    ]) {
      await assert.rejects(call, ballast.InvalidArgumentError, String(call));
    }
  });
}

test("missing rights are typed errors", async () => {
  await assert.rejects(new ballast.Client().admin.createKey(), ballast.PermissionDeniedError);
  await assert.rejects(ballast.createAdmin({ secretAccessKey: "wrong" }).describe(), ballast.UnauthenticatedError);
});
