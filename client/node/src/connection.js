// SPDX-License-Identifier: Apache-2.0
"use strict";

const diagnostics = require("node:diagnostics_channel");
const fs = require("node:fs");
const path = require("node:path");
const grpc = require("@grpc/grpc-js");
const { version } = require("../../../package.json");
const { failureOf } = require("./grpc_failure");
const { clientOver } = require("./grpc_socket");
const { Failure } = require("./retry");

const SERVER_NAME = "ballast-node"; // in every server's certificate, whatever its address
const QUEUED_RESPONSES_MAX = 2;
const SILENT_TICKS_MAX = 3;
const IDLE_MS_MAX = 60_000;
const PING_METHOD = "/grpc.health.v1.Health/Check"; // any response is a sign of life
const { CONNECTING, READY } = grpc.connectivityState;
const USER_AGENT = `ballast-store/${version}`;
const FRAME_BYTES_MAX = 2 << 20;
const CHANNEL_OPTIONS = {
  "grpc.primary_user_agent": USER_AGENT,
  "grpc.ssl_target_name_override": SERVER_NAME,
  "grpc.max_receive_message_length": 64 << 20,
  "grpc-node.flow_control_window": 4 << 20,
  "grpc.use_local_subchannel_pool": 1, // a shared one would delay a new connection by the old one's backoff
  "grpc.enable_http_proxy": 0,
  "grpc.enable_retries": 0,
  "grpc.enable_channelz": 0,
};

// With HTTP/2's default frames of 16 KiB, a download is a quarter slower. grpc-js has no option for their size.
const sessionsWithLargeFrames = new WeakSet();
diagnostics.subscribe("http2.client.stream.created", (message) => {
  const { session, sentHeaders } = /** @type {{stream: import("node:http2").ClientHttp2Stream}} */ (message).stream;
  if (!session || sessionsWithLargeFrames.has(session)) return;
  if (!String(sentHeaders?.["user-agent"]).startsWith(USER_AGENT)) return;
  sessionsWithLargeFrames.add(session);
  session.settings({ maxFrameSize: FRAME_BYTES_MAX });
});

/**
 * @typedef {{ca: Buffer, cert?: Buffer, key?: Buffer}} Credentials
 * @typedef {Iterable<Uint8Array> | AsyncIterable<Uint8Array>} Requests
 * @typedef {object} CallSettings
 * @property {AbortSignal} [signal]
 * @property {Record<string, string>} [headers]
 * @property {number} [stallMs] How long the server may keep the call waiting at a time; absent: forever.
 */

/**
 * @param {string} directory What `ballast credentials` wrote.
 * @returns {Credentials}
 */
function readCredentials(directory) {
  const read = (/** @type {string} */ name) => fs.readFileSync(path.join(directory, name));
  return { ca: read("ca.pem"), cert: read("cert.pem"), key: read("key.pem") };
}

/** @param {Uint8Array} bytes */
function asBuffer(bytes) {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The channel to one server. Once it is no longer `usable`, it must be replaced. */
class Connection {
  #address;
  #client;
  #closing = new AbortController();
  #running = 0;
  #silentTicks = 0;
  #idleMs = 0;

  /**
   * @param {string} address
   * @param {Credentials | undefined} tls
   * @param {number} keepaliveMs
   */
  constructor(address, tls, keepaliveMs) {
    this.#address = address;
    const colon = address.lastIndexOf(":");
    const target = { host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) };
    const credentials = tls ? grpc.credentials.createSsl(tls.ca, tls.key, tls.cert) : grpc.credentials.createInsecure();
    const tickMs = keepaliveMs / SILENT_TICKS_MAX;
    this.#client = clientOver(
      { ...target, signal: this.#closing.signal },
      (socket) => this.#watchLiveness(socket, tickMs),
      credentials,
      { ...CHANNEL_OPTIONS, "grpc.default_authority": tls ? SERVER_NAME : address },
    );
    this.#client.getChannel().getConnectivityState(true);
  }

  get usable() {
    return this.#state === READY || this.#state === CONNECTING;
  }

  get #state() {
    return this.#client.getChannel().getConnectivityState(false);
  }

  close() {
    this.#client.close();
    this.#closing.abort();
  }

  /**
   * The keepalive of grpc-js would end transfers on a slow network, where content delays the response, and all calls
   * of a server or proxy that drains. Counting ticks also does not blame the server for a pause of this process.
   * @param {import("node:net").Socket} socket
   * @param {number} tickMs
   */
  #watchLiveness(socket, tickMs) {
    let bytesRead = 0;
    let pinging = false;
    const ticker = setInterval(() => {
      this.#idleMs += tickMs;
      if (this.#running === 0 && this.#idleMs > IDLE_MS_MAX) return this.close();
      if (this.#state !== READY) return;
      this.#silentTicks = pinging && socket.bytesRead === bytesRead ? this.#silentTicks + 1 : 0;
      bytesRead = socket.bytesRead;
      if (this.#silentTicks >= SILENT_TICKS_MAX) return this.close();
      if (pinging) return;
      pinging = true;
      this.#client.makeUnaryRequest(PING_METHOD, asBuffer, asBuffer, Buffer.alloc(0), () => {
        pinging = false;
      });
    }, tickMs).unref();
    socket.once("close", () => clearInterval(ticker));
  }

  /**
   * A call of any kind. Yields the responses; throws a Failure, the signal's reason or what `requests` throws.
   * @param {string} method
   * @param {Requests} requests When it is asked for another, all but the latest have been written.
   * @param {CallSettings} settings
   * @returns {AsyncGenerator<Buffer, void>}
   */
  async *call(method, requests, { signal, headers = {}, stallMs }) {
    signal?.throwIfAborted();
    const metadata = grpc.Metadata.fromHttp2Headers(headers);
    // A single request then shares a packet with the end of the requests.
    const only = Array.isArray(requests) && requests.length === 1 ? requests[0] : undefined;
    const duplex = only ? undefined : this.#client.makeBidiStreamRequest(method, asBuffer, asBuffer, metadata);
    const stream = duplex ?? this.#client.makeServerStreamRequest(method, asBuffer, asBuffer, only, metadata);
    // No option sets this, and Node's default would keep 16 MiB of each unread download.
    Reflect.get(stream, "_readableState").highWaterMark = QUEUED_RESPONSES_MAX;
    /** @type {{error: unknown} | undefined} */
    let interruption;
    let ended = false;
    let waitsForCaller = 0;
    let wakeSender = () => {};
    const end = () => {
      ended = true;
      wakeSender();
    };
    const interrupt = (/** @type {unknown} */ error) => {
      interruption ??= { error };
      end();
      stream.cancel();
    };
    const abort = () => interrupt(signal?.reason);
    const stall = () => {
      if (waitsForCaller > 0 || ended) return;
      interrupt(new Failure(this.#address, `no response for ${stallMs} ms`, { code: "DEADLINE_EXCEEDED" }));
    };
    const timer = stallMs === undefined ? undefined : setTimeout(stall, stallMs);
    const callerReturned = () => {
      --waitsForCaller;
      if (!ended) timer?.refresh();
    };
    // One message is prepared while another is written. A pipeline would read further than a source can replay.
    const send = async (/** @type {import("node:stream").Writable} */ out) => {
      let written = Promise.resolve();
      let count = 0;
      ++waitsForCaller;
      for await (const request of requests) {
        callerReturned();
        await written;
        if (ended) return;
        if (count++ > 0) this.#silentTicks = 0;
        written = new Promise((resolve) => {
          wakeSender = resolve;
          out.write(request, () => resolve());
        });
        ++waitsForCaller;
      }
      callerReturned();
      if (!ended) out.end();
    };
    stream.on("status", end).on("error", end);
    signal?.addEventListener("abort", abort);
    ++this.#running;
    if (duplex) send(duplex).catch(interrupt);
    try {
      for await (const response of stream) {
        if (interruption) break;
        ++waitsForCaller;
        yield response;
        callerReturned();
      }
    } catch (error) {
      interruption ??= { error: failureOf(this.#address, /** @type {grpc.ServiceError} */ (error)) };
    } finally {
      if (!ended) stream.cancel();
      end();
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      this.#idleMs = 0;
      if (--this.#running === 0 && this.#state !== READY) this.close();
    }
    if (interruption) throw interruption.error;
  }
}

module.exports = { Connection, readCredentials };
