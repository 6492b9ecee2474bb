// SPDX-License-Identifier: Apache-2.0
"use strict";
// The Admin service as JSON on the S3 port, for callers with an access key.

const { createHash, createHmac } = require("node:crypto");
const { readFileSync } = require("node:fs");
const http = require("node:http");
const https = require("node:https");
const { adminOver } = require("./admin");
const { invalidArgument } = require("./errors");
const { watchLiveness } = require("./http_liveness");
const { Endpoints, Failure } = require("./retry");

const CONNECT_TIMEOUT_MS = 5000;
const TCP_KEEPALIVE_MS = 5000;
const REGION = "us-east-1"; // the server accepts any

/** @typedef {{accessKeyId: string, secretAccessKey: string}} AccessKey */

/**
 * The headers of a POST without a query, with AWS Signature Version 4.
 * @param {URL} url
 * @param {string} body
 * @param {AccessKey} key
 */
function signedHeaders(url, body, { accessKeyId, secretAccessKey }) {
  const sha256 = (/** @type {string} */ text) => createHash("sha256").update(text).digest("hex");
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = [time.slice(0, 8), REGION, "s3", "aws4_request"];
  const bodyHash = sha256(body);
  const headers = { host: url.host, "x-amz-content-sha256": bodyHash, "x-amz-date": time };
  const names = Object.keys(headers).join(";");
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}`);
  const canonical = ["POST", url.pathname, "", ...lines, "", names, bodyHash].join("\n");
  const signed = ["AWS4-HMAC-SHA256", time, scope.join("/"), sha256(canonical)].join("\n");
  /** @type {Buffer} */
  let digest = Buffer.from(`AWS4${secretAccessKey}`);
  for (const part of [...scope, signed]) digest = createHmac("sha256", digest).update(part).digest();
  const credential = [accessKeyId, ...scope].join("/");
  const authorization = `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${names}, Signature=${digest.toString("hex")}`;
  return { ...headers, authorization };
}

/**
 * Each call has a connection of its own: on a reused one, a server that had already left would make the outcome
 * unknown.
 * @param {URL} url
 * @param {string} body
 * @param {https.RequestOptions} options
 * @param {number | undefined} stallMs
 * @returns {Promise<http.IncomingMessage>}
 */
function post(url, body, options, stallMs) {
  return new Promise((resolve, reject) => {
    const secure = url.protocol === "https:";
    const request = (secure ? https : http).request(url, { ...options, method: "POST", agent: false }, resolve);
    const expire = () => request.destroy(new Error("timed out"));
    const connecting = setTimeout(expire, CONNECT_TIMEOUT_MS);
    let sent = false;
    request.once("socket", (socket) =>
      socket.once(secure ? "secureConnect" : "connect", () => {
        sent = true;
        clearTimeout(connecting);
        socket.setKeepAlive(true, TCP_KEEPALIVE_MS); // behind a load balancer, a probe may reach another machine
        watchLiveness(socket, url, options.ca, () => request.destroy(new Error("the server does not respond")));
        if (stallMs) request.setTimeout(stallMs, expire);
      }),
    );
    request.on("error", (error) => {
      clearTimeout(connecting);
      if (request.socket && Reflect.get(request.socket, "authorizationError")) {
        const text = `${error.message}; name a private certificate authority with 'ca' or AWS_CA_BUNDLE`;
        return reject(new Failure(url.origin, text, { code: "UNAUTHENTICATED", served: true }));
      }
      reject(
        new Failure(url.origin, error.message || String(Reflect.get(error, "code")), { code: "UNAVAILABLE", sent }),
      );
    });
    request.end(body);
  });
}

/**
 * The JSON values of a response, one on each line.
 * @param {URL} url
 * @param {http.IncomingMessage} response
 */
async function* valuesOf(url, response) {
  let rest = "";
  try {
    for await (const text of response.setEncoding("utf8")) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) if (line) yield JSON.parse(line);
    }
    if (rest) yield JSON.parse(rest);
  } catch (error) {
    if (error instanceof SyntaxError) throw foreignResponse(url, response);
    throw new Failure(url.origin, `the response broke off: ${error}`, { code: "UNAVAILABLE" });
  }
}

/**
 * A response of a proxy, or of a server without the admin API.
 * @param {URL} url
 * @param {http.IncomingMessage} response
 */
function foreignResponse(url, { statusCode = 0 }) {
  const code = statusCode >= 300 && statusCode < 500 ? "UNIMPLEMENTED" : "UNAVAILABLE";
  return new Failure(url.origin, `HTTP ${statusCode} without a complete response of the admin API`, { code });
}

/** @type {typeof import("../types").createAdmin} */
function createAdmin({
  endpoints: given = process.env.AWS_ENDPOINT_URL ?? "",
  accessKeyId = process.env.AWS_ACCESS_KEY_ID,
  secretAccessKey = process.env.AWS_SECRET_ACCESS_KEY,
  ca = process.env.AWS_CA_BUNDLE ? readFileSync(process.env.AWS_CA_BUNDLE) : undefined,
  timeoutMs = 60_000,
} = {}) {
  if (!accessKeyId || !secretAccessKey) throw invalidArgument("'accessKeyId' and 'secretAccessKey' are required");
  const endpoints = new Endpoints(given);
  const bad = endpoints.given.find((address) => !/^https?:\/\/[^/\s]+\/?$/.test(address));
  if (bad) throw invalidArgument(`the endpoint '${bad}' is not http://HOST:PORT or https://HOST:PORT`);
  return adminOver({
    endpoints,
    timeoutMs,
    async *call(address, method, request, { signal, headers: extra, stallMs }) {
      const url = new URL(`/.ballast/admin/v1/${method.name}`, address);
      const body = JSON.stringify(request, rejectNonFinite);
      const headers = {
        ...extra,
        ...signedHeaders(url, body, { accessKeyId, secretAccessKey }),
        "content-type": "application/json",
      };
      const response = await post(url, body, { headers, signal, ca }, stallMs);
      const succeeded = response.statusCode === 200;
      for await (const value of valuesOf(url, response)) {
        if (succeeded && !method.streams) return yield value;
        if (value?.error?.code) {
          const { text, code, reason } = value.error;
          throw new Failure(url.origin, text, { code, reason, served: true });
        }
        if (!succeeded) break;
        if (value.done) return;
        yield value.result;
      }
      throw foreignResponse(url, response);
    },
  });
}

/**
 * JSON would write null, which the server takes for an absent field.
 * @param {string} name
 * @param {unknown} value
 */
function rejectNonFinite(name, value) {
  if (typeof value === "number" && !Number.isFinite(value)) throw invalidArgument(`'${name}' must be a number`);
  return value;
}

module.exports = { createAdmin };
