// SPDX-License-Identifier: Apache-2.0
"use strict";
// What an error of grpc-js says about an attempt.

const { status } = require("@grpc/grpc-js");
const { errorDetailOf } = require("./protos");
const { Failure } = require("./retry");

/** @type {Record<number, string>} Where gRPC's mapping has only UNKNOWN. */
const CODE_OF_HTTP_STATUS = { 408: "UNAVAILABLE", 413: "RESOURCE_EXHAUSTED" };

/**
 * The two facts that grpc-js reports only as text: a proxy's own response, and a stream that was never processed.
 * @param {string} details
 */
function factsInText(details) {
  return {
    httpStatus: Number(/^Received HTTP status code (\d+)$/.exec(details)?.[1]),
    refused: details === "Stream refused by server",
  };
}

/**
 * @param {string} address
 * @param {import("@grpc/grpc-js").ServiceError} error
 */
function failureOf(address, { code: number, details, metadata }) {
  const trailers = metadata.getMap();
  const { httpStatus, refused } = factsInText(details);
  const code = CODE_OF_HTTP_STATUS[httpStatus] ?? status[number] ?? "UNKNOWN";
  if (httpStatus) {
    const final = httpStatus >= 300 && httpStatus < 500 && code !== "UNAVAILABLE";
    return new Failure(address, `HTTP ${httpStatus} instead of a gRPC response`, { code, final });
  }
  const reset = (code === "INTERNAL" || code === "CANCELLED") && Object.keys(trailers).length === 0;
  return new Failure(address, details.trim() || code, {
    code: reset ? "UNAVAILABLE" : code,
    sent: !refused,
    served: "ballast-served" in trailers,
    s3Code: String(trailers["ballast-s3-error"] ?? ""),
    ...errorDetailOf(Buffer.from(trailers["grpc-status-details-bin"] ?? "")),
  });
}

module.exports = { failureOf };
