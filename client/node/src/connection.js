// SPDX-License-Identifier: Apache-2.0
"use strict";

const fs = require("node:fs");
const http2 = require("node:http2");
const net = require("node:net");
const path = require("node:path");
const tls = require("node:tls");
const { grpcCall } = require("./grpc_call");
const { Failure } = require("./retry");

const SERVER_NAME = "ballast-node"; // in every server's certificate, whatever its address
const STREAM_WINDOW_BYTES = 4 << 20;
const CONNECTION_WINDOW_BYTES = 32 << 20;
const FRAME_BYTES_MAX = 1 << 20;
const SESSION_MEMORY_MB = 1 << 20; // flow control is the limit; Node's own would refuse streams
const CALLS_MAX = 2 ** 29; // half of the stream ids
const SILENT_TICKS_MAX = 3;
const IDLE_MS_MAX = 60_000;

/** @typedef {{ca: Buffer, cert?: Buffer, key?: Buffer}} Credentials */

/**
 * @param {string} directory What `ballast credentials` wrote.
 * @returns {Credentials}
 */
function readCredentials(directory) {
  const read = (/** @type {string} */ name) => fs.readFileSync(path.join(directory, name));
  return { ca: read("ca.pem"), cert: read("cert.pem"), key: read("key.pem") };
}

/** One HTTP/2 connection to a server. Once it is no longer `usable`, it must be replaced. */
class Connection {
  #address;
  #authority;
  #socket;
  #session;
  #established = false;
  #retired = false;
  #calls = 0;
  #running = 0;
  #silentTicks = 0;
  #idleMs = 0;
  #pinging = false;
  /** @type {Error | undefined} */
  #cause;
  /** @type {Promise<void>} */
  #opened;

  /**
   * @param {string} address
   * @param {Credentials | undefined} credentials
   * @param {number} keepaliveMs
   */
  constructor(address, credentials, keepaliveMs) {
    this.#address = address;
    this.#authority = credentials ? SERVER_NAME : address;
    const colon = address.lastIndexOf(":");
    const target = { host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) };
    this.#socket = credentials
      ? tls.connect({ ...target, ...credentials, servername: SERVER_NAME, ALPNProtocols: ["h2"] })
      : net.connect(target);
    this.#session = http2.connect(`${credentials ? "https" : "http"}://${SERVER_NAME}`, {
      createConnection: () => this.#socket,
      maxSessionMemory: SESSION_MEMORY_MB,
      settings: { enablePush: false, initialWindowSize: STREAM_WINDOW_BYTES, maxFrameSize: FRAME_BYTES_MAX },
    });
    // Counting ticks, unlike a timeout, does not blame the server for a pause of this process.
    const tickMs = keepaliveMs / SILENT_TICKS_MAX;
    const ticker = setInterval(() => this.#onTick(tickMs), tickMs).unref();
    this.#opened = new Promise((resolve) => {
      this.#session.once("remoteSettings", () => {
        if (this.#session.destroyed) return;
        this.#session.setLocalWindowSize(CONNECTION_WINDOW_BYTES);
        this.#established = true;
        this.#silentTicks = 0;
        resolve();
      });
      this.#socket.once("close", () => {
        clearInterval(ticker);
        this.close();
        resolve();
      });
    });
    this.#session.on("error", (error) => this.close(error));
    this.#session.on("goaway", () => {
      this.#retired = true;
    });
    this.#socket.on("error", (error) => this.close(error));
  }

  get usable() {
    return !this.#retired && !this.#session.destroyed && !this.#session.closed && this.#calls < CALLS_MAX;
  }

  /** @param {Error} [cause] */
  close(cause) {
    this.#cause ??= cause;
    this.#session.destroy();
    this.#socket.destroy();
  }

  /**
   * Yields the responses. Throws a Failure, or what `requests` throws.
   * @param {string} method
   * @param {import("./grpc_call").Requests} requests
   * @param {import("./grpc_call").CallSettings} settings
   */
  async *call(method, requests, settings) {
    if (++this.#running === 1) this.#socket.ref();
    try {
      if (!this.#established) await this.#opened;
      settings.signal?.throwIfAborted();
      if (!this.usable) throw new Failure(this.#address, this.#loss(), { code: "UNAVAILABLE", sent: false });
      ++this.#calls;
      const peer = {
        address: this.#address,
        authority: this.#authority,
        session: this.#session,
        loss: () => this.#loss(),
        onProgress: () => {
          this.#silentTicks = 0;
        },
      };
      yield* grpcCall(peer, method, requests, settings);
    } finally {
      this.#idleMs = 0;
      if (--this.#running === 0) this.#socket.unref();
    }
  }

  #loss() {
    return this.#cause?.message.trim() || "the connection was lost";
  }

  /** @param {number} tickMs */
  #onTick(tickMs) {
    this.#idleMs += tickMs;
    if (this.#running === 0 && this.#idleMs > IDLE_MS_MAX) return this.close();
    if (this.#pinging || !this.#established) {
      if (++this.#silentTicks >= SILENT_TICKS_MAX) this.close(new Error("the server does not respond"));
    } else if (!this.#session.destroyed) {
      this.#pinging = true;
      this.#session.ping(() => {
        this.#pinging = false;
        this.#silentTicks = 0;
      });
    }
  }
}

module.exports = { Connection, readCredentials };
