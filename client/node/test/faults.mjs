// SPDX-License-Identifier: Apache-2.0
// Failures at exact moments, which a scripted server produces.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import diagnostics from "node:diagnostics_channel";
import { once } from "node:events";
import http from "node:http";
import { createRequire } from "node:module";
import net from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { rootCertificates } from "node:tls";
import { promisify } from "node:util";
import * as ballast from "ballast-store";

const internal = createRequire(createRequire(import.meta.url).resolve("ballast-store"));
const grpc = internal("@grpc/grpc-js");
const { adminMethods, objectMethod } = internal("./protos");
const { join } = internal("./buffers");
const { crc32c, portableCrc32c } = internal("./checksums");
const { writePieces } = internal("./file_writer");

const MIB = 1 << 20;
const LOST = { code: grpc.status.UNAVAILABLE, details: "lost" };
const object = { key: "k", generation: 7, size_bytes: 6, crc32c: crc32c(Buffer.from("abcdef")) };

function refusal(code, reason) {
  const type = (name) => adminMethods()[0].request.root.lookupType(`ballast.v1.${name}`);
  const value = type("ErrorDetail")
    .encode(type("ErrorDetail").fromObject({ reason: `REASON_${reason}` }))
    .finish();
  const details = [{ type_url: "type.googleapis.com/ballast.v1.ErrorDetail", value }];
  const metadata = new grpc.Metadata();
  metadata.set("grpc-status-details-bin", type("StatusDetails").encode({ code, details }).finish());
  return { code, details: reason, metadata };
}

/** Each call of the method takes the next list of responses, in which one with a `code` ends the call. */
async function scripted(context, name, ...script) {
  const server = new grpc.Server();
  const calls = [];
  const serve = (method, handler) => {
    const encode = (message) => method.response.encode(message).finish();
    server.register(method.path, handler, encode, (bytes) => method.request.decode(bytes), "bidi");
  };
  serve(objectMethod("ListEndpoints"), (call) => {
    call.write({});
    call.end();
  });
  serve(objectMethod(name) ?? adminMethods().find((method) => method.name === name), async (call) => {
    const requests = [];
    const responses = script[calls.push(requests) - 1];
    if (responses === "silent") return;
    await once(
      call.on("data", (request) => requests.push(request)),
      "end",
    );
    for (const response of responses) {
      if (response.code) return call.emit("error", response);
      await new Promise((resolve) => call.write(response, resolve));
    }
    call.end();
  });
  const port = await new Promise((resolve) =>
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (_error, bound) => resolve(bound)),
  );
  const client = new ballast.Client({ endpoints: `127.0.0.1:${port}`, credentials: "" });
  context.after(() => {
    client.close();
    server.forceShutdown();
  });
  return { client, calls };
}

test("the portable checksum equals the native one", () => {
  assert.equal(portableCrc32c(Buffer.from("def"), portableCrc32c(Buffer.from("abc"))), object.crc32c);
});

test("a server may send a message in one frame", async (t) => {
  let frameBytes = 0;
  const note = ({ stream }) => {
    frameBytes = stream.session.remoteSettings.maxFrameSize;
  };
  diagnostics.subscribe("http2.server.stream.start", note);
  t.after(() => diagnostics.unsubscribe("http2.server.stream.start", note));
  const { client } = await scripted(t, "Get", [{ object, data: Buffer.from("abcdef") }]);
  await client.get("k");
  assert.ok(frameBytes > MIB, `${frameBytes}`);
});

test("a lost put is repeated only without a precondition", async (t) => {
  const { client, calls } = await scripted(t, "Put", [LOST], [{ generation: 2 }], [LOST]);
  assert.equal((await client.put("k", ["abc", "def"].values())).generation, 2);
  assert.deepEqual([String(calls[1][0].data), calls[1][0].crc32c], ["abcdef", object.crc32c]);
  await assert.rejects(client.put("k", "x", { ifGenerationMatch: 0 }), ballast.OutcomeUnknownError);
  assert.equal(calls.length, 3);
});

test("a refusal after a lost put leaves the outcome unknown", async (t) => {
  const { client } = await scripted(t, "Put", [LOST], [refusal(grpc.status.RESOURCE_EXHAUSTED, "NO_SPACE")]);
  await assert.rejects(client.put("k", "x"), ballast.OutcomeUnknownError);
});

test("a long stream is not restarted", async (t) => {
  const { client, calls } = await scripted(t, "Put", [LOST]);
  await assert.rejects(client.put("k", [Buffer.alloc(6 * MIB)].values()), ballast.OutcomeUnknownError);
  assert.equal(calls.length, 1);
});

test("a server that does not read holds the source back", async (t) => {
  const { client } = await scripted(t, "Put", ...Array(9).fill("silent"));
  let produced = 0;
  function* long() {
    for (; produced < 100; ++produced) yield Buffer.alloc(MIB);
  }
  await assert.rejects(client.put("k", long(), { timeoutMs: 2000 }), ballast.UnavailableError);
  assert.ok(produced < 40, `${produced} MiB`);
});

test("an unread stream holds the server back, but no other call", async (t) => {
  let produced = 0;
  function* long() {
    const large = { ...object, size_bytes: 100 * MIB };
    for (; produced < 100; ++produced) yield { object: large, data: Buffer.alloc(MIB) };
  }
  const { client } = await scripted(t, "Get", long(), [{ object, data: Buffer.from("abcdef") }]);
  const { stream } = await client.getStream("k");
  await sleep(1000);
  assert.equal(String((await client.get("k")).data), "abcdef");
  assert.ok(produced < 16, `${produced} MiB`);
  stream.destroy();
});

test("a delete is repeated after a refusal, but not after a lost response", async (t) => {
  const { client, calls } = await scripted(t, "Delete", [refusal(grpc.status.UNAVAILABLE, "NOT_READY")], [LOST]);
  await assert.rejects(client.delete("k"), ballast.OutcomeUnknownError);
  assert.equal(calls.length, 2);
});

test("a get resumes at its offset, in the same generation", async (t) => {
  const { client, calls } = await scripted(
    t,
    "Get",
    [{ object, data: Buffer.from("ab") }, LOST],
    [{ object, data: Buffer.from("cdef") }, LOST],
  );
  assert.equal(String((await client.get("k")).data), "abcdef");
  assert.deepEqual([calls[1][0].offset_bytes, calls[1][0].if_generation_match].map(Number), [2, 7]);
});

test("a replaced object fails a stream, and restarts a get", async (t) => {
  const broken = [
    [{ object, data: Buffer.from("xy") }, LOST],
    [refusal(grpc.status.FAILED_PRECONDITION, "GENERATION_MISMATCH")],
  ];
  const { client } = await scripted(t, "Get", ...broken, ...broken, [{ object, data: Buffer.from("abcdef") }]);
  await assert.rejects(buffer((await client.getStream("k")).stream), ballast.ObjectChangedError);
  assert.equal(String((await client.get("k")).data), "abcdef");
});

test("damaged content is detected", async (t) => {
  const { client } = await scripted(t, "Get", [{ object, data: Buffer.from("abcdeX") }]);
  await assert.rejects(client.get("k"), ballast.ChecksumError);
});

/** Takes half of what it is offered. The call of `failing` with the number `nth` fails. */
function fileFailing(failing, nth) {
  const calls = [];
  const called = async (name) => {
    calls.push(name);
    if (name === failing && calls.filter((call) => call === name).length === nth) throw new Error(`${name} failed`);
  };
  const write = (piece, at) => called("write").then(() => ({ bytesWritten: Math.min(piece.length - at, MIB / 2) }));
  return { calls, write, datasync: () => called("datasync"), sync: () => called("sync") };
}
const mebibytes = (count) => Array.from({ length: count }, () => Buffer.allocUnsafe(MIB));

test("a file is synced while it is written, and its pieces are freed", async () => {
  const [file, unsynced, pieces] = [fileFailing(), fileFailing(), mebibytes(20)];
  await writePieces(file, pieces, true);
  assert.ok(file.calls.slice(0, 30).includes("datasync"));
  assert.equal(file.calls.at(-1), "sync");
  assert.ok(pieces.every((piece) => piece.length === 0));
  await writePieces(unsynced, mebibytes(20), false);
  assert.deepEqual(unsynced.calls, Array(40).fill("write"));
});

test("no failure of a write or sync in the background is lost", async () => {
  for (const [name, nth] of Object.entries({ write: 40, datasync: 1, sync: 1 }))
    await assert.rejects(writePieces(fileFailing(name, nth), mebibytes(20), true), { message: `${name} failed` });
});

test("content without a checksum is accepted", async (t) => {
  const unknown = { ...object, crc32c: 0, crc32c_unknown: true };
  const { client } = await scripted(t, "Get", [{ object: unknown, data: Buffer.from("abcdef") }]);
  const { data, crc32cUnknown } = await client.get("k");
  assert.deepEqual([String(data), crc32cUnknown], ["abcdef", true]);
});

test("a lost creation of a bucket is repeated", async (t) => {
  const { client } = await scripted(t, "CreateBucket", [LOST], [{}]);
  assert.deepEqual(await client.createBucket("notes"), { created: false });
});

test("the signature is that of the manual", () => {
  const sign = internal("./access_key").signerOf({ accessKeyId: "id", secretAccessKey: "example-secret" });
  const signature = sign("Get", "photos/cat.jpg", 1_800_000_000_999)["ballast-signature"];
  assert.equal(signature, "4d288523b1156e91d0982c172a88feec9be233357b646020d7e17501161db61e");
});

test("incomplete or conflicting options are refused", () => {
  for (const options of [
    { accessKeyId: "id" },
    { sessionToken: "token" },
    { accessKeyId: "", secretAccessKey: "" },
    { accessKeyId: "id\n", secretAccessKey: "secret" },
    { ca: "ca.pem" },
    { ca: "-----BEGIN", credentials: "directory" },
  ]) {
    assert.throws(() => new ballast.Client(options), ballast.InvalidArgumentError);
  }
});

test("a method's effect decides whether a lost call is repeated", async (t) => {
  const idempotent = await scripted(t, "CreatePool", [LOST], [{ name: "p" }]);
  assert.equal((await idempotent.client.admin.createPool({ pool: "p" })).name, "p");
  const change = await scripted(t, "CreateKey", [refusal(grpc.status.RESOURCE_EXHAUSTED, "OVERLOADED")], [LOST]);
  await assert.rejects(change.client.admin.createKey(), ballast.OutcomeUnknownError);
  assert.equal(change.calls.length, 2);
});

test("a watch continues after a failure, and another stream does not", async (t) => {
  const watch = (await scripted(t, "WatchMaintenance", [{}, LOST], [{ done: true }])).client.admin.watchMaintenance();
  assert.deepEqual([(await watch.next()).value.done, (await watch.next()).value.done], [false, true]);
  const fsck = (await scripted(t, "Fsck", [{}, LOST])).client.admin.fsck();
  await fsck.next();
  await assert.rejects(fsck.next(), ballast.UnavailableError);
});

test("without a connection nothing has changed, and over HTTP a lost change is not repeated", async (t) => {
  let requests = 0;
  const server = http.createServer((request) => request.destroy(void ++requests)).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const address = `127.0.0.1:${server.address().port}`;
  const admin = ballast.createAdmin({ endpoints: `http://${address}`, accessKeyId: "id", secretAccessKey: "secret" });
  await assert.rejects(admin.createKey(), ballast.OutcomeUnknownError);
  assert.equal(requests, 1);
  await new Promise((resolve) => server.close(resolve));
  await assert.rejects(admin.createKey({}, { timeoutMs: 100 }), ballast.UnavailableError);
  const client = new ballast.Client({ endpoints: address, credentials: "", timeoutMs: 100 });
  await assert.rejects(client.delete("k"), { name: "UnavailableError", message: /ECONNREFUSED/ });
});

test("a slow network is not silence, but a cut one is", async (t) => {
  const data = Buffer.alloc(MIB);
  const { client: direct, calls } = await scripted(t, "Get", [
    { object: { ...object, size_bytes: MIB, crc32c: crc32c(data) }, data },
  ]);
  let cut = false;
  const relay = net.createServer((near) => {
    const far = net.connect(Number(direct.endpoints[0].split(":")[1]), "127.0.0.1");
    near.on("error", () => {}).pipe(far);
    far
      .on("error", () => {})
      .on("data", (bytes) => {
        far.pause();
        if (!cut) near.write(bytes, () => setTimeout(() => far.resume(), bytes.length / 250));
      });
  });
  t.after(() => relay.close());
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const endpoints = `127.0.0.1:${relay.address().port}`;
  const client = new ballast.Client({ endpoints, credentials: "", keepaliveMs: 1500 });
  await client.get("k");
  assert.equal(calls.length, 1);
  cut = true;
  const watch = client.admin.watchMaintenance({}, { timeoutMs: 100 });
  await assert.rejects(watch.next(), ballast.UnavailableError);
});

test("a handshake with a silent server does not keep the process alive", async (t) => {
  const server = net.createServer((socket) => socket.on("error", () => {}).resume()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const program = `for (const ca of ["", process.env.CA]) {
    const client = new (require("ballast-store").Client)({ ca, keepaliveMs: 1500, timeoutMs: 100 });
    client.delete("k").catch((error) => console.log(error.name));
  }`;
  const env = { BALLAST_CLUSTER: `127.0.0.1:${server.address().port}`, CA: rootCertificates[0] };
  const { stdout } = await promisify(execFile)(process.execPath, ["-e", program], { env, timeout: 60_000 });
  assert.equal(stdout, "UnavailableError\nUnavailableError\n");
});

/** The URL of an HTTP server. */
async function serving(context, handler) {
  const server = http.createServer(handler).listen(0, "127.0.0.1");
  context.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

test("over HTTP a silent server is left, and a busy one is not", async (t) => {
  const adminOf = (...endpoints) =>
    ballast.createAdmin({ endpoints, accessKeyId: "id", secretAccessKey: "secret", timeoutMs: 600_000 });
  const silent = await serving(t, () => {});
  const begun = await serving(t, (request, response) => request.method === "POST" && response.write('{"result":{}}\n'));
  const requests = [];
  const live = await serving(t, (request, response) => {
    requests.push(request.url.split("/").pop());
    response.end(request.url.includes("Watch") ? '{"result":{"done":true}}\n{"done":true}\n' : '{"version":"1"}');
  });
  // The third probe comes later than a silent server is left.
  const held = [];
  const busy = await serving(t, (request, response) => {
    if (request.method === "GET") response.end();
    if (held.push(response) === 4) held[0].end('{"id":"new"}');
  });
  const watch = async () => {
    const reports = [];
    for await (const report of adminOf(begun, live).watchMaintenance()) reports.push(report);
    return reports;
  };
  const results = await Promise.all([
    adminOf(silent, live).describe(),
    watch(),
    adminOf(busy).createKey(),
    assert.rejects(adminOf(silent, live).createKey(), { name: "OutcomeUnknownError", message: /does not respond/ }),
  ]);
  assert.deepEqual(results.slice(0, 3), [{ version: "1" }, [{}, { done: true }], { id: "new" }]);
  assert.deepEqual(requests.sort(), ["Describe", "WatchMaintenance"]);
});

test("pieces that arrive at once are not overwritten while a large result is populated", async () => {
  const sizes = [1, 9 * MIB, ...Array(24).fill(MIB - 1), 5];
  const pieces = () => sizes.map((size, number) => Buffer.alloc(size, number + 1));
  const expected = Buffer.concat(pieces());
  assert.ok(expected.equals(await join(pieces(), expected.length)));
});
