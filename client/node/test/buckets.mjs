// SPDX-License-Identifier: Apache-2.0
// Buckets, access keys and encryption, against a secured cluster that tests/e2e/packages/package_buckets.py has prepared.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Client, createAdmin } from "ballast-store";

const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, BALLAST_CREDENTIALS, SESSION } = process.env;
const data = randomBytes(1_100_000);
const admin = createAdmin();
const certificate = new Client();
const signing = (options) =>
  new Client({ accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY, credentials: "", ...options });
const plain = signing();

test("every operation works with a key or a certificate", async () => {
  const [accessKeyId, secretAccessKey, sessionToken] = SESSION.split(" ");
  const session = signing({ accessKeyId, secretAccessKey, sessionToken });
  const tls = signing({ ca: readFileSync(`${BALLAST_CREDENTIALS}/ca.pem`) });
  for (const [bucket, client] of Object.entries({ plain, session, tls, certificate })) {
    const key = `${bucket}/ü`;
    for (const created of [true, false]) assert.deepEqual(await client.createBucket(bucket), { created }, bucket);
    const { generation } = await client.put(key, [data].values(), { ifGenerationMatch: 0, metadata: { lang: "en" } });
    assert.ok((await client.get(key)).data.equals(data), bucket);
    assert.equal((await client.stat(key)).metadata.lang, "en");
    assert.equal((await client.list({ prefix: `${bucket}/` }).next()).value.key, key);
    assert.deepEqual(await client.delete(key), { generation });
    await assert.rejects(client.get(key), { name: "NotFoundError", reason: "OBJECT_NOT_FOUND" });
    assert.equal(client.endpoints.length, 3);
  }
});

test("a key has only its rights, also beside a certificate", async () => {
  await certificate.put("files/k", "one");
  const { id, secret } = await admin.createKey({ read_only: true });
  const reader = new Client({ accessKeyId: id, secretAccessKey: secret });
  assert.equal(String((await reader.get("files/k")).data), "one");
  const denied = { name: "PermissionDeniedError", s3Code: "AccessDenied" };
  await assert.rejects(reader.put("files/k", data), denied);
  await assert.rejects(reader.delete("files/k"), denied);
  await assert.rejects(reader.createBucket("denied"), denied);
  const refused = { name: "InvalidArgumentError", message: /createAdmin/ };
  assert.throws(() => reader.admin, refused);
  await assert.rejects(reader.ring("pool"), refused);
  const wrong = signing({ secretAccessKey: "wrong" });
  await assert.rejects(wrong.get("files/k"), { name: "UnauthenticatedError", s3Code: "SignatureDoesNotMatch" });
  await assert.rejects(plain.put("absent/k", "x"), { name: "NotFoundError", s3Code: "NoSuchBucket" });
  await assert.rejects(plain.createBucket("not a name"), { name: "InvalidArgumentError" });
});

test("a quota limits a key", async () => {
  await admin.createBucket({ bucket: "limited" });
  await admin.setQuota({ bucket: "limited", quota_bytes: 1000 });
  await assert.rejects(plain.put("limited/k", data), { name: "ResourceExhaustedError", reason: "NO_SPACE" });
});

test("an encrypted bucket is read and written", async () => {
  for (const [key, client] of Object.entries({ "sealed/certificate": certificate, "sealed/key": plain })) {
    const content = (await client.get("sealed/s3")).data;
    await client.put(key, [content].values());
    const copy = await client.get(key);
    assert.deepEqual([copy.encrypted, copy.size, copy.data.equals(content)], [true, content.length, true]);
    assert.deepEqual((await client.get(key, { offset: 65_530, length: 9 })).data, content.subarray(65_530, 65_539));
  }
});
