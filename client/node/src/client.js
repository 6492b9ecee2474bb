// SPDX-License-Identifier: Apache-2.0
"use strict";

const { constants } = require("node:buffer");
const { randomBytes } = require("node:crypto");
const fs = require("node:fs/promises");
const path = require("node:path");
const { Readable } = require("node:stream");
const { adminOver } = require("./admin");
const { grpcTransport } = require("./admin_grpc");
const { join } = require("./buffers");
const { Cluster } = require("./cluster");
const { download, objectInfoOf } = require("./download");
const { ObjectChangedError, checkWholeNumbers, invalidArgument } = require("./errors");
const { writePieces } = require("./file_writer");
const { HashRing } = require("./hash_ring");
const { fileSource, sourceOf } = require("./sources");
const { upload } = require("./upload");

/** @import * as api from "../types" */

const READS_MAX = 3;

/** types/index.d.ts documents the methods. */
class Client {
  #cluster;
  /** @type {api.Admin | undefined} */
  #admin;
  #signs;

  /** @param {api.ClientOptions} options */
  constructor(options = {}) {
    this.#cluster = new Cluster(options);
    this.#signs = Boolean(options.accessKeyId);
  }

  get admin() {
    if (this.#signs) {
      throw invalidArgument(
        "client.admin and client.ring cannot use an access key; call createAdmin with the URL of the S3 port, " +
          "or use a client without a key",
      );
    }
    this.#admin ??= adminOver(grpcTransport(this.#cluster));
    return this.#admin;
  }

  get endpoints() {
    return [...this.#cluster.endpoints.all];
  }

  close() {
    this.#cluster.close();
  }

  /** @type {api.Client["createBucket"]} */
  async createBucket(bucket, options = {}) {
    const request = { bucket: checked(bucket, "bucket") };
    return { created: (await this.#cluster.unary("CreateBucket", bucket, request, options)).created };
  }

  /** @type {api.Client["put"]} */
  async put(key, body, options = {}) {
    const source = sourceOf(body, options.size);
    try {
      return await upload(this.#cluster, checked(key), source, options);
    } finally {
      source.close?.();
    }
  }

  /** @type {api.Client["putFile"]} */
  async putFile(key, file, options = {}) {
    const handle = await fs.open(file);
    let source;
    try {
      source = await fileSource(handle);
      return await upload(this.#cluster, checked(key), source, options);
    } finally {
      source?.close?.();
      await handle.close();
    }
  }

  /** @type {api.Client["get"]} */
  get(key, options = {}) {
    return untilUnchanged(async () => {
      const { object, length, pieces } = await this.#open(key, options, constants.MAX_LENGTH);
      return { ...object, data: await join(pieces, length) };
    });
  }

  /** @type {api.Client["getFile"]} */
  getFile(key, file, options = {}) {
    return untilUnchanged(async () => {
      const temporary = path.join(path.dirname(file), `.ballast-${randomBytes(8).toString("hex")}.part`);
      const handle = await fs.open(temporary, "wx");
      try {
        const replaced = await fs.stat(file).catch(() => undefined);
        if (replaced && !replaced.isFile()) throw invalidArgument(`'${file}' is not a regular file`);
        if (replaced) await handle.chmod(replaced.mode & 0o777);
        const { object, pieces } = await this.#open(key, options);
        await writePieces(handle, pieces, options.sync ?? true);
        await fs.rename(temporary, file);
        return object;
      } finally {
        await handle.close();
        await fs.rm(temporary, { force: true });
      }
    });
  }

  /** @type {api.Client["getStream"]} */
  async getStream(key, options = {}) {
    const { object, pieces, cancel } = await this.#open(key, options);
    const stream = Readable.from(pieces, { objectMode: false });
    stream.once("close", cancel); // a generator that has not started ignores return()
    return { ...object, stream };
  }

  /** @type {api.Client["stat"]} */
  async stat(key, options = {}) {
    return objectInfoOf(await this.#cluster.unary("Stat", key, { key: checked(key) }, options));
  }

  /** @type {api.Client["delete"]} */
  async delete(key, options = {}) {
    const { ifGenerationMatch } = options;
    checkWholeNumbers({ ifGenerationMatch });
    const request = { key: checked(key), if_generation_match: ifGenerationMatch };
    return { generation: (await this.#cluster.unary("Delete", key, request, options)).generation };
  }

  /**
   * @param {api.ListOptions} options
   * @returns {AsyncGenerator<api.ListEntry, void>}
   */
  async *list(options = {}) {
    const { prefix = "", delimiter = "", pageSize } = options;
    let { startAfter = "" } = options;
    if (typeof options !== "object") throw invalidArgument("list() takes options, such as {prefix}");
    checkWholeNumbers({ pageSize });
    do {
      const request = {
        prefix: checked(prefix, "prefix"),
        delimiter: checked(delimiter, "delimiter"),
        start_after: checked(startAfter, "startAfter"),
        limit: pageSize,
      };
      const page = await this.#cluster.unary("List", prefix, request, options);
      /** @type {api.ListEntry[]} */
      const entries = [];
      for (const object of page.objects) entries.push({ ...objectInfoOf(object), isPrefix: false });
      for (const key of page.prefixes) entries.push({ key, isPrefix: true });
      if (page.prefixes.length > 0) entries.sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
      yield* entries;
      startAfter = page.next_start_after;
    } while (startAfter);
  }

  /** @type {api.Client["ring"]} */
  async ring(pool, options = {}) {
    return HashRing.fromPool(await this.admin.getPool({ pool }, options));
  }

  /**
   * Starts a download, and returns once the object's attributes have arrived.
   * @param {string} key
   * @param {api.GetOptions} options
   */
  async #open(key, options, lengthMax = Infinity) {
    const reader = download(this.#cluster, checked(key), options);
    const cancel = () => void reader.return().catch(() => {});
    const first = await reader.next();
    if (first.done) throw new Error("a download yields at least once");
    const { object, length, data } = first.value;
    if (length > lengthMax) {
      cancel();
      throw invalidArgument(`${length} bytes do not fit in a Buffer; use getStream() or getFile()`);
    }
    async function* pieces() {
      try {
        if (data.length > 0) yield data;
        for await (const next of reader) if (next.data.length > 0) yield next.data;
      } finally {
        cancel();
      }
    }
    return { object, length, pieces: pieces(), cancel };
  }
}

/**
 * Encoding would replace a lone surrogate, and so name another key.
 * @param {string} text
 */
function checked(text, name = "key") {
  if (typeof text !== "string" || /\p{Surrogate}/u.test(text))
    throw invalidArgument(`'${name}' must be a well-formed string`);
  return text;
}

/**
 * A read whose bytes the caller has not seen can start again with the new generation.
 * @template T
 * @param {() => Promise<T>} read
 */
async function untilUnchanged(read) {
  for (let reads = 1; ; ++reads) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ObjectChangedError) || reads === READS_MAX) throw error;
    }
  }
}

module.exports = { Client };
