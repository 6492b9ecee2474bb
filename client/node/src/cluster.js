// SPDX-License-Identifier: Apache-2.0
"use strict";

const { signerOf } = require("./access_key");
const { Connection, readCredentials } = require("./connection");
const { BallastError, invalidArgument } = require("./errors");
const { objectMethod } = require("./protos");
const { Endpoints, Failure, Retry, isUnknown } = require("./retry");

const DISCOVERY_INTERVAL_MS = 30_000;
const KEEPALIVE_MS_MIN = 1500; // servers disconnect a client that pings too often

/** @typedef {import("./connection").CallSettings} CallSettings */
/** @typedef {Cluster} ClusterInstance */

/** The gRPC connections to the machines of one cluster. */
class Cluster {
  /** @type {Map<string, InstanceType<typeof Connection>>} */
  #connections = new Map();
  /** @type {Map<string, Promise<void>>} */
  #probes = new Map();
  /** @type {Record<string, string>} */
  #headers = {};
  /** @type {WeakSet<object>} The connections on which the server has accepted a call. */
  #probed = new WeakSet();
  #nextDiscovery = 0;
  #closed = false;
  #tls;
  #sign;
  #discover;
  #keepaliveMs;

  /** @param {import("../types").ClientOptions} options */
  constructor({
    endpoints = process.env.BALLAST_CLUSTER || "127.0.0.1:7400",
    ca,
    credentials = ca ? "" : process.env.BALLAST_CREDENTIALS,
    discover = true,
    keepaliveMs = 5000,
    timeoutMs = 60_000,
    ...accessKey
  }) {
    if (!(keepaliveMs >= KEEPALIVE_MS_MIN)) throw invalidArgument(`'keepaliveMs' must be at least ${KEEPALIVE_MS_MIN}`);
    this.endpoints = new Endpoints(endpoints);
    const bad = this.endpoints.given.find(
      (address) => !/^[^/\s]+:\d+$/.test(address) || Number(address.split(":").at(-1)) > 65535,
    );
    if (bad) throw invalidArgument(`the endpoint '${bad}' is not HOST:PORT`);
    this.timeoutMs = timeoutMs;
    if (ca && credentials) throw invalidArgument("'ca' excludes 'credentials', which have their own ca.pem");
    if (ca && !ca.includes("-----BEGIN")) throw invalidArgument("'ca' must be the content of a PEM file");
    if (credentials) this.#tls = readCredentials(credentials);
    else if (ca) this.#tls = { ca: Buffer.from(ca) };
    this.#sign = signerOf(accessKey);
    this.#discover = discover;
    this.#keepaliveMs = keepaliveMs;
  }

  close() {
    this.#closed = true;
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  /** @param {import("../types").CallOptions} options */
  retry(options) {
    return new Retry(this.endpoints, this.timeoutMs, options);
  }

  /**
   * One attempt. A new connection first asks for the other machines, which a failure of this call would need.
   * That also tells a failure to connect from a lost call, for which grpc-js has the same code.
   * @param {string} address
   * @param {import("./protos").Method} method
   * @param {import("./connection").Requests} requests
   * @param {CallSettings} settings
   */
  async *call(address, method, requests, settings) {
    settings.signal?.throwIfAborted();
    if (!this.#probed.has(this.#connection(address))) {
      await unlessAborted(this.#probe(address), settings.signal);
    } else if (performance.now() > this.#nextDiscovery) {
      this.#probe(address).catch(() => {}); // the call below reports a broken connection
    }
    const headers = { ...this.#headers, ...settings.headers };
    yield* this.#connection(address).call(method.path, requests, { ...settings, headers });
  }

  /**
   * One attempt of a call of the Objects service. Half of the timeout for each wait leaves time for another machine,
   * if this one is cut off from the cluster.
   * @param {InstanceType<typeof Retry>} retry
   * @param {import("./protos").Method} method
   * @param {string} subject The request's key, prefix or bucket.
   * @param {import("./connection").Requests} requests
   */
  objectCall({ address, signal, timeoutMs }, method, subject, requests) {
    const headers = { "ballast-crc32c": "optional", ...this.#sign(method.name, subject, Date.now()) };
    return this.call(address, method, requests, { signal, headers, stallMs: timeoutMs / 2 });
  }

  /**
   * A call of the Objects service with one request and one response.
   * @param {"Stat" | "List" | "Delete" | "CreateBucket"} name
   * @param {string} subject
   * @param {object} request
   * @param {import("../types").CallOptions} options
   */
  async unary(name, subject, request, options) {
    const method = objectMethod(name);
    const retry = this.retry(options);
    const requests = [method.request.encode(request).finish()];
    for (;;) {
      try {
        return await onlyResponse(retry.address, method, this.objectCall(retry, method, subject, requests));
      } catch (error) {
        const changes = (name === "Delete" || name === "CreateBucket") && isUnknown(error);
        // A second Delete could report a missing object, or remove one that was written since.
        await retry.recover(error, { changes, repeat: !(changes && name === "Delete") });
      }
    }
  }

  /** @param {string} address */
  #connection(address) {
    if (this.#closed) throw new BallastError("the client is closed", { code: "CANCELLED" });
    const known = this.#connections.get(address);
    const connection = known?.usable ? known : new Connection(address, this.#tls, this.#keepaliveMs);
    this.#connections.set(address, connection);
    return connection;
  }

  /** @param {string} address */
  #probe(address) {
    const probe = this.#probes.get(address) ?? this.#listEndpoints(address).finally(() => this.#probes.delete(address));
    this.#probes.set(address, probe);
    return probe;
  }

  /** @param {string} address */
  async #listEndpoints(address) {
    const method = objectMethod("ListEndpoints");
    this.#nextDiscovery = performance.now() + DISCOVERY_INTERVAL_MS;
    const connection = this.#connection(address);
    try {
      const headers = { ...this.#headers, ...this.#sign(method.name, "", Date.now()) };
      const settings = { headers, stallMs: this.#keepaliveMs };
      const found = await onlyResponse(address, method, connection.call(method.path, [Buffer.alloc(0)], settings));
      this.#probed.add(connection);
      // Another cluster that takes over an address then refuses the calls.
      if (found.cluster_id) this.#headers = { "ballast-cluster-id": found.cluster_id };
      if (this.#discover) this.endpoints.update(found.endpoints);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      // Objects are served while the shard controllers, which list the endpoints, are down.
      if (error.served && error.reason !== "WRONG_CLUSTER") return void this.#probed.add(connection);
      // A machine may accept plain text from its own users while the others, rightly, do not.
      const foreign = !this.#tls && !this.endpoints.given.includes(address);
      if (error.outcome !== "final" || foreign) error.sent = false;
      throw error;
    }
  }
}

/**
 * @param {import("./protos").Method} method
 * @param {Buffer} bytes
 */
function decodeResponse({ response }, bytes) {
  return response.toObject(response.decode(bytes), { longs: Number, defaults: true });
}

/**
 * @param {string} address
 * @param {import("./protos").Method} method
 * @param {AsyncIterable<Buffer>} responses
 */
async function onlyResponse(address, method, responses) {
  let last;
  for await (const response of responses) last = response;
  if (!last) throw new Failure(address, "the call ended without a response", { code: "INTERNAL" });
  return decodeResponse(method, last);
}

/**
 * @param {Promise<void>} promise
 * @param {AbortSignal | undefined} signal
 * @returns {Promise<void>}
 */
function unlessAborted(promise, signal) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    promise.then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
  });
}

module.exports = { Cluster, decodeResponse, onlyResponse };
