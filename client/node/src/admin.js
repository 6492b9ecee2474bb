// SPDX-License-Identifier: Apache-2.0
"use strict";
// The methods of the Admin service, and their retries, over either transport.

const { adminMethods } = require("./protos");
const { Endpoints, Failure, Retry } = require("./retry");

/** The server needs time to report that its own timeout has passed. */
const RESPONSE_MARGIN_MS = 5000;

/**
 * @typedef {object} Transport
 * @property {InstanceType<typeof Endpoints>} endpoints
 * @property {number} timeoutMs
 * @property {(address: string, method: import("./protos").Method, request: object,
 *   settings: import("./connection").CallSettings) => AsyncIterable<object>} call One attempt, in the JSON form.
 */

/**
 * @param {Transport} transport
 * @param {import("./protos").Method} method
 * @param {object} request
 * @param {import("../types").CallOptions} options
 */
async function* responsesOf(transport, method, request, options) {
  const effect = method.options["(access).effect"];
  const reads = effect === "EFFECT_READ" || effect === "EFFECT_READ_SECRETS";
  // These concern the machine that serves them, so another machine cannot stand in.
  const local = method.options["(access).role"] === "ROLE_LOCAL_USER" || method.name === "Trace";
  const endpoints = local ? new Endpoints([transport.endpoints.first]) : transport.endpoints;
  const retry = new Retry(endpoints, transport.timeoutMs, options);
  let started = false;
  for (;;) {
    const timeoutMs = Math.ceil(Math.max(retry.remainingMs, Math.min(retry.timeoutMs, 1000)));
    const settings = {
      signal: retry.signal,
      headers: { "x-ballast-timeout-ms": String(timeoutMs) },
      stallMs: method.streams ? undefined : timeoutMs + RESPONSE_MARGIN_MS,
    };
    try {
      for await (const response of transport.call(retry.address, method, request, settings)) {
        started = true;
        yield response;
        retry.progressed();
      }
      if (started || method.streams) return;
      throw new Failure(retry.address, "the call ended without a response", { code: "INTERNAL" });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      if (started && !method.streams) return;
      // A handler may fail with NOT_READY after some of its steps.
      const refused = !started && error.outcome === "not executed" && !(error.served && error.reason === "NOT_READY");
      const changes = !reads && !refused && error.outcome !== "final" && error.reason !== "SHARDS_MOVING";
      // A handler's error is the response, unless its server is stopping or cannot reach the cluster.
      const away = !error.reason && (error.code === "UNAVAILABLE" || error.code === "CANCELLED");
      const lost = !error.served || away || error.outcome === "not executed";
      // A Watch reports states, so it may start again.
      const repeatable = (reads || effect === "EFFECT_IDEMPOTENT") && (!started || method.name.startsWith("Watch"));
      await retry.recover(error, { changes, repeat: refused || (lost && repeatable) });
    }
  }
}

/** @param {Transport} transport */
function adminOver(transport) {
  const entries = adminMethods().map((method) => {
    const stream = (request = {}, options = {}) => responsesOf(transport, method, request, options);
    const unary = async (request = {}, options = {}) => {
      let only;
      for await (const response of stream(request, options)) only = response;
      return only;
    };
    return [method.name.replace(/^./, (first) => first.toLowerCase()), method.streams ? stream : unary];
  });
  return /** @type {import("../types").Admin} */ (Object.fromEntries(entries));
}

module.exports = { adminOver };
