// SPDX-License-Identifier: Apache-2.0
// What a reverse proxy sees of the client, and the client of a proxy's own responses.

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "ballast-store";

const { NGHTTP2_INTERNAL_ERROR, NGHTTP2_REFUSED_STREAM } = http2.constants;

function succeed(response) {
  response.addTrailers({ "grpc-status": "0" });
  response.writeHead(200, { "content-type": "application/grpc" }).end(Buffer.alloc(5));
}

/** Answers each call with the next HTTP status or reset, and probes and all later calls with an empty message. */
async function proxy(context, ...statuses) {
  const calls = [];
  const server = http2.createServer((request, response) => {
    request.resume();
    const status = !/\/(ListEndpoints|Check)$/.test(request.url) && statuses[calls.push(request.headers) - 1];
    if (status?.reset) return request.stream.close(status.reset);
    if (status) return response.writeHead(status, { "content-type": "text/html" }).end("<html>no</html>");
    succeed(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new Client({ endpoints: `127.0.0.1:${server.address().port}`, credentials: "" });
  context.after(() => {
    client.close();
    server.close();
  });
  return { client, calls };
}

test("in plain text the authority is the endpoint", async (t) => {
  const { client, calls } = await proxy(t);
  await client.stat("k");
  assert.equal(calls[0][":authority"], client.endpoints[0]);
});

test("the package names itself, and ignores a proxy in the environment", async (t) => {
  const other = await proxy(t);
  process.env.grpc_proxy = `http://${other.client.endpoints[0]}`;
  t.after(() => delete process.env.grpc_proxy);
  const { client, calls } = await proxy(t);
  await client.stat("k", { timeoutMs: 10_000 });
  assert.match(calls[0]["user-agent"], /^ballast-store\/\d/);
});

test("a delete is repeated after a refused stream, but not after another reset", async (t) => {
  const { client, calls } = await proxy(t, { reset: NGHTTP2_REFUSED_STREAM }, { reset: NGHTTP2_INTERNAL_ERROR });
  await assert.rejects(client.delete("k"), (error) => error.cause.name === "UnavailableError");
  assert.equal(calls.length, 2);
});

test("a call continues while its connection drains", async (t) => {
  const server = http2.createServer(async (request, response) => {
    request.resume();
    if (request.url.endsWith("/Delete")) {
      request.stream.session.goaway(0, request.stream.id);
      await sleep(3000);
    }
    succeed(response);
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  await new Client({ endpoints: `127.0.0.1:${server.address().port}`, credentials: "", keepaliveMs: 1500 }).delete("k");
});

test("a refusal is named and not repeated", async (t) => {
  const codes = { 301: "UNKNOWN", 403: "PERMISSION_DENIED", 404: "UNIMPLEMENTED", 413: "RESOURCE_EXHAUSTED" };
  for (const [status, code] of Object.entries(codes)) {
    const { client } = await proxy(t, Number(status));
    await assert.rejects(client.put("k", Buffer.alloc(3 << 20)), { code, message: RegExp(`HTTP ${status}`) });
  }
});

test("after a temporary failure only a safe call is repeated", async (t) => {
  const { client, calls } = await proxy(t, 502, 429, 503);
  await assert.rejects(client.delete("k"), { name: "OutcomeUnknownError", message: /HTTP 502/ });
  await client.stat("k");
  assert.equal(calls.length, 4);
});
