// SPDX-License-Identifier: Apache-2.0
"use strict";

const { crc32c } = require("./checksums");
const { decodeResponse } = require("./cluster");
const { ChecksumError, ObjectChangedError, checkWholeNumbers } = require("./errors");
const { objectMethod } = require("./protos");
const { Failure } = require("./retry");

const REPLACED = new Set(["GENERATION_MISMATCH", "GENERATION_GONE", "OBJECT_NOT_FOUND"]);

/**
 * @param {ReturnType<typeof decodeResponse>} message An Object of the protos.
 * @returns {import("../types").ObjectInfo}
 */
function objectInfoOf(message) {
  /** @type {{name: string, value: string}[]} */
  const entries = message.metadata;
  return {
    key: message.key,
    generation: message.generation,
    size: message.size_bytes,
    crc32c: message.crc32c,
    modified: new Date(message.modified_unix_ms),
    metadata: Object.fromEntries(entries.map(({ name, value }) => [name, value])),
    ...(message.encrypted && { encrypted: true }),
    ...(message.crc32c_unknown && { crc32cUnknown: true }),
  };
}

/**
 * Reads one generation, and continues at another machine after a failure. Yields at least once. The last piece of
 * a whole object is withheld unless the checksum matches.
 * @param {import("./cluster").ClusterInstance} cluster
 * @param {string} key
 * @param {import("../types").GetOptions} options
 * @returns {AsyncGenerator<{object: import("../types").ObjectInfo, length: number, data: Buffer}, void>}
 */
async function* download(cluster, key, options) {
  const { offset = 0, length: lengthMax, ifGenerationMatch } = options;
  checkWholeNumbers({ offset, length: lengthMax, ifGenerationMatch });
  const method = objectMethod("Get");
  const retry = cluster.retry(options);
  /** @type {import("../types").ObjectInfo | undefined} */
  let object;
  let length = lengthMax;
  let received = 0;
  let crc = 0;
  for (;;) {
    const { address } = retry;
    const request = method.request.encode({
      key,
      offset_bytes: offset + received,
      length_bytes: length === undefined ? undefined : length - received,
      if_generation_match: object?.generation ?? ifGenerationMatch,
    });
    try {
      for await (const response of cluster.objectCall(retry, method, key, [request.finish()])) {
        const { object: attributes, data } = decodeResponse(method, response);
        object ??= attributes && objectInfoOf(attributes);
        if (!object) throw new Failure(address, "the response has no attributes", { code: "INTERNAL" });
        length = Math.min(lengthMax ?? Infinity, object.size - offset);
        received += data.length;
        const verifies = length === object.size && !object.crc32cUnknown;
        if (verifies) crc = crc32c(data, crc);
        if (received > length || (verifies && received === length && crc !== object.crc32c)) {
          throw new ChecksumError(`${address}: the content of '${key}' does not match its size or checksum`, {
            code: "DATA_LOSS",
            reason: "CHECKSUM_MISMATCH",
          });
        }
        const progresses = data.length > 0; // the caller may release the data
        yield { object, length, data };
        if (progresses) retry.progressed();
      }
      if (object && received === length) return;
      throw new Failure(address, `the content of '${key}' ended early`, { code: "INTERNAL" });
    } catch (error) {
      if (object && error instanceof Failure) {
        if (received === length && error.outcome !== "final") return;
        if (REPLACED.has(error.reason)) {
          throw new ObjectChangedError(`'${key}' was replaced or deleted while it was read`, {
            code: "ABORTED",
            reason: "GENERATION_GONE",
          });
        }
      }
      await retry.recover(error);
    }
  }
}

module.exports = { download, objectInfoOf };
