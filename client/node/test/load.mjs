// SPDX-License-Identifier: Apache-2.0
// Prints "ready" in the middle of a large put and a large get, with smaller calls running. When standard input ends,
// the caller has caused its fault: the transfers continue, and every byte is compared.

import assert from "node:assert/strict";
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, createAdmin, OutcomeUnknownError } from "ballast-store";

const MIB = 1 << 20;
const client = new Client({ timeoutMs: 180_000 });
const httpAdmin = createAdmin({ timeoutMs: 180_000 });
const prefix = `${randomUUID()}/`;
const large = randomBytes(24 * MIB); // more than a paused get buffers
const fault = text(process.stdin);
const stored = new Map();
let finished = false;

async function write(name, data, body = data, options = {}) {
  await client.put(prefix + name, body, options);
  stored.set(prefix + name, data);
}

async function compare(key) {
  assert.ok((await client.get(key)).data.equals(stored.get(key)), key);
}

async function listed() {
  const keys = [];
  for await (const { key } of client.list({ prefix, pageSize: 20 })) keys.push(key);
  return keys;
}

async function repeat(step) {
  for (let round = 0; !finished; ++round) {
    await step(round);
    await sleep(Math.min(50 + 10 * round, 500)); // or a slow machine would get the most work;
  }
}

async function writeAndRead(round) {
  const offset = randomInt(MIB);
  await write(round, large.subarray(offset, offset + [10, 70_000, MIB + 5][round % 3]));
  await compare(prefix + round);
}

/** A put that was wrongly repeated would fail its precondition. */
async function create(round) {
  try {
    await client.put(`created/${prefix}${round}`, "new", { ifGenerationMatch: 0 });
  } catch (error) {
    if (!(error instanceof OutcomeUnknownError)) throw error;
  }
}

async function listAndAdminister() {
  const known = [...stored.keys()];
  const keys = new Set(await listed());
  assert.deepEqual(
    known.filter((key) => !keys.has(key)),
    [],
  );
  await client.admin.getSettings();
  await httpAdmin.getSettings();
}

await write("read", large);
const workers = Promise.all([writeAndRead, create, listAndAdminister].map(repeat));
const { stream } = await client.getStream(`${prefix}read`);
let attempts = 0;
await write(
  "written",
  large,
  async function* () {
    yield large.subarray(0, 10 * MIB);
    if (++attempts === 1) console.log("ready");
    await fault;
    yield large.subarray(10 * MIB);
  },
  { ifGenerationMatch: 0 },
);
assert.ok(Buffer.concat(await stream.toArray()).equals(large));
finished = true;
await workers;
for (const key of stored.keys()) await compare(key);
assert.deepEqual(await listed(), [...stored.keys()].sort());
console.log(JSON.stringify({ attempts, objects: stored.size, endpoints: client.endpoints }));
