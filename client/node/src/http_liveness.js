// SPDX-License-Identifier: Apache-2.0
"use strict";
// Tells a server that is busy with a call from one that is gone. TCP keepalive cannot: it does not run while data is
// unacknowledged, and the kernel of a hung process still answers it.

const http = require("node:http");
const https = require("node:https");

// Counting ticks, unlike a timeout, does not blame the server for a pause of this process.
const TICK_MS = 1000;
const TICKS_BEFORE_PROBE = 3;
const SILENT_TICKS_MAX = 8;
const UNREACHABLE = new Set(["EHOSTUNREACH", "ENETUNREACH", "ETIMEDOUT"]);

/**
 * Asks the health route on a second connection whenever `socket` has been silent for a while, until it closes.
 * Any response is a sign of life. So is a refusal: a server that is stopping still finishes its calls.
 * @param {import("node:net").Socket} socket
 * @param {URL} url
 * @param {https.RequestOptions["ca"]} ca
 * @param {() => void} onSilent
 */
function watchLiveness(socket, url, ca, onSilent) {
  let bytesRead = socket.bytesRead;
  let silentTicks = 0;
  /** @type {http.ClientRequest | undefined} */
  let probe;
  const reset = () => {
    silentTicks = 0;
    probe?.destroy();
    probe = undefined;
  };
  const startProbe = () => {
    const client = url.protocol === "https:" ? https : http;
    const request = client.get(new URL("/minio/health/live", url), { ca, agent: false }, reset);
    probe = request.on("error", (error) => {
      if (probe !== request) return;
      probe = undefined;
      if (!UNREACHABLE.has(Reflect.get(error, "code"))) reset();
    });
  };
  const ticker = setInterval(() => {
    if (socket.bytesRead !== bytesRead) {
      bytesRead = socket.bytesRead;
      reset();
    } else if (++silentTicks >= SILENT_TICKS_MAX) onSilent();
    else if (silentTicks >= TICKS_BEFORE_PROBE && !probe) startProbe();
  }, TICK_MS).unref();
  socket.once("close", () => {
    clearInterval(ticker);
    reset();
  });
}

module.exports = { watchLiveness };
