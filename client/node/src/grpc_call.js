// SPDX-License-Identifier: Apache-2.0
"use strict";
// The gRPC wire protocol on node:http2. @grpc/grpc-js copies each message and cannot raise the frame size, which
// makes its downloads slower than S3's. Here a message is a list of buffers, so content is never copied.

const http2 = require("node:http2");
const { version } = require("../../../package.json");
const { errorDetailOf } = require("./protos");
const { Failure } = require("./retry");

const PREFIX_BYTES = 5;
const MESSAGE_BYTES_MAX = 64 << 20;
const QUEUED_RESPONSES_MAX = 2;
const CODES = `OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
  RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS
  UNAUTHENTICATED`.split(/\s+/);
/** @type {Record<number, string>} gRPC's mapping, and 408 and 413, for which that has only UNKNOWN. */
const CODE_OF_HTTP_STATUS = {
  400: "INTERNAL",
  401: "UNAUTHENTICATED",
  403: "PERMISSION_DENIED",
  404: "UNIMPLEMENTED",
  408: "UNAVAILABLE",
  413: "RESOURCE_EXHAUSTED",
  429: "UNAVAILABLE",
  502: "UNAVAILABLE",
  503: "UNAVAILABLE",
  504: "UNAVAILABLE",
};

/**
 * @typedef {Iterable<Uint8Array[]> | AsyncIterable<Uint8Array[]>} Requests
 * @typedef {object} CallSettings
 * @property {AbortSignal} [signal]
 * @property {Record<string, string>} [headers]
 * @property {number} [stallMs] How long the server may keep the call waiting at a time; absent: forever.
 */

/**
 * @typedef {object} Peer
 * @property {string} address
 * @property {string} authority
 * @property {http2.ClientHttp2Session} session
 * @property {() => string} loss Why the connection ended.
 * @property {() => void} onProgress Content has moved. On a slow network, it delays the response to a ping.
 */

/** @param {readonly Uint8Array[]} parts */
function lengthOf(parts) {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

/** Splits a response body into messages. */
class Deframer {
  /** @type {Buffer[][]} */
  messages = [];
  /** @type {Buffer[]} */
  #parts = [];
  #missing = PREFIX_BYTES;
  #inPrefix = true;

  get betweenMessages() {
    return this.#inPrefix && this.#parts.length === 0;
  }

  /**
   * Returns false if the body is invalid.
   * @param {Buffer} bytes
   */
  add(bytes) {
    for (let at = 0; at < bytes.length || this.#missing === 0; ) {
      const part = bytes.subarray(at, at + this.#missing);
      if (part.length > 0) this.#parts.push(part);
      at += part.length;
      this.#missing -= part.length;
      if (this.#missing > 0) break;
      if (this.#inPrefix) {
        const prefix = Buffer.concat(this.#parts);
        this.#missing = prefix.readUInt32BE(1);
        if (prefix[0] !== 0 || this.#missing > MESSAGE_BYTES_MAX) return false;
      } else {
        this.messages.push(this.#parts);
        this.#missing = PREFIX_BYTES;
      }
      this.#parts = [];
      this.#inPrefix = !this.#inPrefix;
    }
    return true;
  }
}

/**
 * @param {string} address
 * @param {http2.IncomingHttpHeaders} trailers
 */
function failureOf(address, trailers) {
  const code = CODES[Number(trailers["grpc-status"])] ?? "UNKNOWN";
  const escaped = String(trailers["grpc-message"] ?? code);
  const bytes = escaped.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return new Failure(address, Buffer.from(bytes, "latin1").toString(), {
    code,
    served: "ballast-served" in trailers,
    s3Code: String(trailers["ballast-s3-error"] ?? ""),
    ...errorDetailOf(Buffer.from(String(trailers["grpc-status-details-bin"] ?? ""), "base64")),
  });
}

/**
 * A response that a proxy made itself.
 * @param {string} address
 * @param {number} status
 */
function httpFailureOf(address, status) {
  const code = CODE_OF_HTTP_STATUS[status] ?? "UNKNOWN";
  const final = status >= 300 && status < 500 && code !== "UNAVAILABLE";
  return new Failure(address, `HTTP ${status} instead of a gRPC response`, { code, final });
}

/**
 * @param {http2.ClientHttp2Stream} stream
 * @param {Uint8Array[]} parts
 * @param {() => void} onWritten
 */
function writeMessage(stream, parts, onWritten) {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(lengthOf(parts), 1);
  const all = [prefix, ...parts.filter((part) => part.length > 0)];
  stream.cork();
  for (const [index, part] of all.entries()) stream.write(part, index === all.length - 1 ? onWritten : undefined);
  stream.uncork();
}

/**
 * A call of any kind. Yields the responses; throws a Failure, the signal's reason or what `requests` throws.
 * @param {Peer} peer
 * @param {string} method
 * @param {Requests} requests
 * @param {CallSettings} settings
 * @returns {AsyncGenerator<Buffer[], void>}
 */
async function* grpcCall(peer, method, requests, { signal, headers, stallMs }) {
  const { address, authority, session, loss, onProgress } = peer;
  const stream = session.request({
    ":method": "POST",
    ":authority": authority,
    ":path": method,
    "content-type": "application/grpc",
    te: "trailers",
    "user-agent": `ballast-store/${version}`,
    ...headers,
  });
  const body = new Deframer();
  /** @type {http2.IncomingHttpHeaders} */
  let trailers = {};
  /** @type {{error: unknown} | undefined} */
  let interruption;
  let ended = false;
  let waitsForCaller = 0;
  let wakeReceiver = () => {};
  let wakeSender = () => {};
  const end = () => {
    ended = true;
    wakeReceiver();
    wakeSender();
  };
  const interrupt = (/** @type {unknown} */ error) => {
    interruption ??= { error };
    end();
    stream.close(http2.constants.NGHTTP2_CANCEL);
  };
  const abort = () => interrupt(signal?.reason);
  const stall = () => {
    if (waitsForCaller > 0 || ended) return;
    interrupt(new Failure(address, `no response for ${stallMs} ms`, { code: "DEADLINE_EXCEEDED" }));
  };
  const timer = stallMs === undefined ? undefined : setTimeout(stall, stallMs);
  const callerReturned = () => {
    --waitsForCaller;
    if (!ended) timer?.refresh();
  };
  // One message is prepared while another is written.
  const send = async () => {
    let written = Promise.resolve();
    let count = 0;
    ++waitsForCaller;
    for await (const request of requests) {
      callerReturned();
      await written;
      if (ended || !stream.writable) return;
      if (count++ > 0) onProgress();
      written = new Promise((resolve) => {
        wakeSender = resolve;
        writeMessage(stream, request, () => resolve());
      });
      ++waitsForCaller;
    }
    callerReturned();
    if (!ended) stream.end();
  };
  const onHeaders = (/** @type {http2.IncomingHttpHeaders} */ received) => {
    trailers = received;
    const status = Number(received[":status"] ?? 200);
    if (status !== 200) {
      interrupt("grpc-status" in received ? failureOf(address, received) : httpFailureOf(address, status));
    }
  };
  stream.on("response", onHeaders).on("trailers", onHeaders).on("end", end).on("close", end).on("error", end);
  stream.on("data", (/** @type {Buffer} */ bytes) => {
    onProgress();
    if (ended) return;
    if (!body.add(bytes)) return interrupt(new Failure(address, "the response is not gRPC", { code: "INTERNAL" }));
    if (body.messages.length >= QUEUED_RESPONSES_MAX) stream.pause();
    if (body.messages.length > 0) wakeReceiver();
  });
  signal?.addEventListener("abort", abort);
  send().catch(interrupt);
  try {
    for (;;) {
      if (interruption) throw interruption.error;
      const message = body.messages.shift();
      if (body.messages.length < QUEUED_RESPONSES_MAX) stream.resume();
      if (message) {
        ++waitsForCaller;
        yield message;
        callerReturned();
      } else if (ended) {
        break;
      } else {
        await new Promise((resolve) => {
          wakeReceiver = () => resolve(undefined);
        });
      }
    }
    const status = trailers["grpc-status"];
    if (status === "0" && stream.readableEnded && body.betweenMessages) return;
    if (status !== undefined && status !== "0") throw failureOf(address, trailers);
    const sent = stream.rstCode !== http2.constants.NGHTTP2_REFUSED_STREAM;
    throw new Failure(address, loss(), { code: "UNAVAILABLE", sent });
  } finally {
    end();
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
    if (!(stream.readableEnded && stream.writableFinished)) stream.close(http2.constants.NGHTTP2_CANCEL);
    stream.resume(); // Node releases a stream only when its data has been read
  }
}

module.exports = { grpcCall, lengthOf };
