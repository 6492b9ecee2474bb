// SPDX-License-Identifier: Apache-2.0
"use strict";

const { release } = require("./buffers");
const { crc32c } = require("./checksums");
const { onlyResponse } = require("./cluster");
const { checkWholeNumbers, invalidArgument } = require("./errors");
const { objectMethod } = require("./protos");
const { isUnknown } = require("./retry");

/**
 * The messages of one attempt. Each piece waits for the next, so the server cannot have the whole content until
 * the source has ended without an error.
 * @param {object} header
 * @param {import("./sources").Source} source
 */
async function* messagesOf(header, source) {
  let fields = header;
  let size = 0;
  let crc = 0;
  /** @type {Uint8Array | undefined} */
  let data;
  for await (const piece of source.pieces()) {
    size += piece.length;
    if (size > (source.size ?? size)) throw invalidArgument(`the content is longer than ${source.size} bytes`);
    if (data) {
      yield { ...fields, data, last: false };
      fields = {};
    }
    data = piece;
    crc = crc32c(piece, crc);
  }
  if (size < (source.size ?? size)) throw invalidArgument(`the content has ${size} bytes instead of ${source.size}`);
  yield { ...fields, data, last: true, crc32c: crc };
}

/**
 * @param {import("./cluster").ClusterInstance} cluster
 * @param {string} key
 * @param {import("./sources").Source} source
 * @param {import("../types").PutOptions} options
 * @returns {Promise<import("../types").PutResult>}
 */
async function upload(cluster, key, source, options) {
  const { ifGenerationMatch, replicas, metadata = {} } = options;
  checkWholeNumbers({ ifGenerationMatch, replicas, size: source.size });
  const header = {
    key,
    size_bytes: source.size,
    if_generation_match: ifGenerationMatch,
    replicas,
    metadata: Object.entries(metadata).map(([name, value]) => ({ name, value })),
  };
  const method = objectMethod("Put");
  const problem = method.request.verify(header);
  if (problem) throw invalidArgument(problem);
  const retry = cluster.retry(options);
  let furthest = 0;
  for (;;) {
    let complete = false;
    async function* requests() {
      let count = 0;
      /** @type {Uint8Array | undefined} */
      let previous;
      for await (const message of messagesOf(header, source)) {
        if (++count > furthest) {
          furthest = count;
          retry.progressed();
        }
        complete = message.last;
        const request = method.request.encode(message).finish();
        yield request;
        if (previous) release(previous);
        previous = request;
      }
    }
    try {
      const responses = cluster.objectCall(retry, method, key, requests());
      const stored = await onlyResponse(retry.address, method, responses);
      return { generation: stored.generation, size: stored.size_bytes, crc32c: stored.crc32c };
    } catch (error) {
      const changes = complete && isUnknown(error);
      // If the attempt succeeded, the precondition of the next would fail.
      const repeat = source.restartable() && !(changes && ifGenerationMatch !== undefined);
      await retry.recover(error, { changes, repeat });
    }
  }
}

module.exports = { upload };
