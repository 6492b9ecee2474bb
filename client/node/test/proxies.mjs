// SPDX-License-Identifier: Apache-2.0
// What a reverse proxy sees of the client, and the client of a proxy's own responses.

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";
import { Client } from "ballast-store";

/** Answers each call with the next HTTP status, and discovery and all later calls with an empty message. */
async function proxy(context, ...statuses) {
  const calls = [];
  const server = http2.createServer((request, response) => {
    request.resume();
    const status = !request.url.endsWith("/ListEndpoints") && statuses[calls.push(request.headers) - 1];
    if (status) return response.writeHead(status, { "content-type": "text/html" }).end("<html>no</html>");
    response.addTrailers({ "grpc-status": "0" });
    response.writeHead(200, { "content-type": "application/grpc" }).end(Buffer.alloc(5));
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
