// SPDX-License-Identifier: Apache-2.0
// Against the secured cluster that BALLAST_CLUSTER and BALLAST_CREDENTIALS name.

import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import fs from "node:fs";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import * as ballast from "ballast-store";

const MIB = 1 << 20;
const client = new ballast.Client();
const top = `${randomUUID()}/`;
const directory = fs.mkdtempSync("files-");
const same = (got, wanted) => assert.ok(got.equals(wanted), `${got.length} bytes differ from ${wanted.length}`);

test("each kind of source is read back by each kind of get", async () => {
  for (const size of [0, 1, MIB, 5 * MIB + 3]) {
    const [key, source, target, data] = [top + size, `${directory}/source`, `${directory}/target`, randomBytes(size)];
    fs.writeFileSync(source, data);
    assert.equal((await client.put(key, data)).size, size);
    same((await client.get(key)).data, data);
    await client.putFile(key, source);
    same(await buffer((await client.getStream(key)).stream), data);
    await client.put(key, fs.createReadStream(source));
    await client.getFile(key, target);
    same(fs.readFileSync(target), data);
  }
});

test("a range is cut at the end of the object", async () => {
  const [key, data] = [`${top}range`, randomBytes(2 * MIB + 9)];
  await client.put(key, data);
  for (const [offset, length] of [[0, 0], [0, 1], [MIB - 1, MIB + 2], [2 * MIB, MIB], [7]]) {
    same((await client.get(key, { offset, length })).data, data.subarray(offset, offset + (length ?? Infinity)));
  }
  await assert.rejects(client.get(key, { offset: 3 * MIB }), ballast.OutOfRangeError);
});

test("preconditions hold, and metadata is kept", async () => {
  const key = `${top}ü`;
  const mismatch = { name: "PreconditionFailedError", reason: "GENERATION_MISMATCH" };
  const stored = await client.put(key, "123456789", { ifGenerationMatch: 0, metadata: { colour: "grün" } });
  const { modified, ...rest } = await client.stat(key);
  assert.deepEqual(rest, { ...stored, key, crc32c: 0xe3069283, metadata: { colour: "grün" } });
  assert.ok(modified.getFullYear() > 2020);
  const other = { ifGenerationMatch: stored.generation + 1 };
  await assert.rejects(client.put(key, randomBytes(9 * MIB), { ifGenerationMatch: 0 }), mismatch);
  await assert.rejects(client.get(key, other), mismatch);
  await assert.rejects(client.delete(key, other), mismatch);
  assert.equal((await client.delete(key, { ifGenerationMatch: stored.generation })).generation, stored.generation);
  for (const call of ["stat", "get", "getStream", "delete"])
    await assert.rejects(client[call](key), ballast.NotFoundError);
});

test("a listing has every key once, in the order of bytes", async () => {
  const prefix = `${top}list/`;
  const names = ["a", "b/1", "b/2", "c", "\uffee/1", "\u{1f600}"];
  await Promise.all(names.map((name) => client.put(prefix + name, name)));
  const listed = async (options) => {
    const found = [];
    for await (const { key, isPrefix } of client.list({ prefix, ...options })) {
      assert.equal(isPrefix, key.endsWith("/"));
      found.push(key.slice(prefix.length));
    }
    return found;
  };
  for (const pageSize of [1, 2, undefined]) {
    assert.deepEqual(await listed({ pageSize }), names);
    assert.deepEqual(await listed({ pageSize, delimiter: "/" }), ["a", "b/", "c", "\uffee/", "\u{1f600}"]);
  }
  assert.deepEqual(await listed({ startAfter: `${prefix}b/2` }), names.slice(3));
});

test("a put that fails stores nothing", async () => {
  const key = `${top}broken`;
  const controller = new AbortController();
  async function* interrupted(interrupt) {
    yield Buffer.alloc(3 * MIB);
    interrupt();
  }
  const fail = () => assert.fail("the source broke");
  await assert.rejects(client.put(key, interrupted(fail), { size: 3 * MIB }), /the source broke/);
  const aborted = interrupted(() => controller.abort());
  await assert.rejects(client.put(key, aborted, { signal: controller.signal }), { name: "AbortError" });
  await assert.rejects(client.put(key, fs.createReadStream(`${directory}/missing`)), { code: "ENOENT" });
  for (const size of [2, 4]) await assert.rejects(client.put(key, ["abc"], { size }), ballast.InvalidArgumentError);
  await assert.rejects(client.stat(key), ballast.NotFoundError);
});

test("a get that fails leaves the file as it was", async () => {
  const own = fs.mkdtempSync("files-");
  fs.writeFileSync(`${own}/file`, "old");
  await assert.rejects(client.getFile(`${top}missing`, `${own}/file`), ballast.NotFoundError);
  assert.deepEqual([fs.readdirSync(own), fs.readFileSync(`${own}/file`, "utf8")], [["file"], "old"]);
});

test("bad input and missing rights are typed errors", async () => {
  for (const call of [
    () => client.put("", "x"),
    () => client.put("\ud800", "x"),
    () => client.put("k", 5),
    () => client.put("k", "x", { ifGenerationMatch: Number.NaN }),
    () => client.put("k", "x", { metadata: { count: 1 } }),
    () => client.get("k", { offset: -1 }),
    () => client.list("prefix").next(),
  ]) {
    await assert.rejects(call, ballast.InvalidArgumentError, String(call));
  }
  await assert.rejects(client.stat(".ballast/x"), ballast.PermissionDeniedError);
  await assert.rejects(new ballast.Client({ credentials: "" }).stat("k"), ballast.UnauthenticatedError);
});
