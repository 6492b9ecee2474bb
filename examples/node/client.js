// SPDX-License-Identifier: Apache-2.0
'use strict';
// A client of Ballast from its protos alone: put, get, list, remove. docs/reference/clients.md explains every step.
// Written to be read: one request and one chunk at a time.

const fs = require('node:fs');
const path = require('node:path');
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');
const {crc32c, xxh64} = require('./checksums');
const {BallastError, Retry} = require('./errors');

const TOP = path.join(__dirname, '..', '..');
const BLOCK = 64 << 10;
const MESSAGE = 1 << 20;
const CHUNK = 16 << 20;  // of the objects stored here; up to 64 MiB are allowed
const TRY_SECONDS = 5;
const STREAM_SECONDS = 600;

// 64-bit numbers are texts: a chunk's handle has more digits than a JavaScript number keeps.
const TYPES = loader.loadSync(
  ['shardctl_service', 'master_service', 'chunkserver_data_service'].map((n) => `protos/${n}.proto`),
  {includeDirs: [TOP], keepCase: true, longs: String, enums: String, defaults: true, oneofs: true});
const V1 = grpc.loadPackageDefinition(TYPES).ballast.v1;
const ERRORS = {StatusDetails: TYPES['ballast.v1.StatusDetails'],
  ErrorDetail: TYPES['ballast.v1.ErrorDetail']};

const CHANNEL = {
  'grpc.enable_http_proxy': 0,
  'grpc.initial_reconnect_backoff_ms': 100,  // servers come back within seconds
  'grpc.max_reconnect_backoff_ms': 1000,
  'grpc.keepalive_time_ms': 10000,
};

// Every server's certificate has this name, whatever its address.
const TLS_CHANNEL = {...CHANNEL, 'grpc.ssl_target_name_override': 'ballast-node'};

const blocks = (data) => Array.from({length: Math.ceil(data.length / BLOCK)},
  (_, i) => crc32c(data.subarray(i * BLOCK, (i + 1) * BLOCK)));

class Client {
  /**
   * `cluster`: HOST:PORT of one or more shard controllers, with commas between.
   * `credentials`: the directory that `ballast credentials` wrote; a secured cluster requires it.
   */
  static async connect(cluster, seconds = 60, credentials = '') {
    const client = new Client();
    const read = (name) => fs.readFileSync(path.join(credentials, name));
    client.transport = credentials
      ? [grpc.credentials.createSsl(read('ca.pem'), read('key.pem'), read('cert.pem')), TLS_CHANNEL]
      : [grpc.credentials.createInsecure(), CHANNEL];
    client.seconds = Math.min(seconds, 600);  // answers to older requests are not kept
    client.controllers = cluster.split(',');
    client.stubs = new Map();
    client.metadata = new grpc.Metadata();
    client.leaders = new Map();   // group: address that led last
    client.sessions = new Map();  // shard: {id, sequence}
    client.serving = new Map();   // shard: the group that serves it, if that is not its owner yet
    const facts = await client.control('GetCluster', {});
    client.controllers = [...new Set([...client.controllers, ...facts.controllers])];
    client.metadata.set('ballast-cluster-id', facts.cluster_id);
    client.shards = BigInt(facts.shard_count);
    await client.refresh();
    client.inlineBytes = (await client.control('Watch', {})).registry.settings.inline_bytes;
    return client;
  }

  async close() {
    for (const [shard, {id}] of this.sessions) {
      await this.once('Master', 'CloseSessions', this.leader(this.groupOf(shard)), {session_ids: [id]}, 2)
        .catch(() => {});  // they end by themselves too
    }
    for (const stub of this.stubs.values()) stub.close();
  }

  // --- objects -----------------------------------------------------------------------------------

  /** Stores what `source`, an (async) iterable of Buffers, gives; returns the new generation. */
  async put(key, source) {
    const shard = this.shardOf(key);
    const buffers = rechunk(source, CHUNK);
    let chunk = (await buffers.next()).value ?? Buffer.alloc(0);
    if (chunk.length <= this.inlineBytes) {
      const request = {key, value: chunk, crc32c: crc32c(chunk)};
      return (await this.mutate('PutInline', request, shard)).generation;
    }
    const draft = await this.mutate('BeginWrite', {key, chunk_bytes: CHUNK}, shard);
    try {
      let size = 0, sum = 0, position = 0;
      for (; chunk; chunk = (await buffers.next()).value) {
        await this.storeChunk(shard, draft, position++, chunk);
        sum = crc32c(chunk, sum);
        size += chunk.length;
      }
      return (await this.mutate('CommitObject', {key, draft_id: draft.draft_id, size_bytes: size,
        crc32c: sum, chunk_count: position}, shard)).generation;
    } catch (error) {
      await this.mutate('AbortWrite', {draft_id: draft.draft_id}, shard).catch(() => {});
      throw error;
    }
  }

  /** Yields the object's bytes, or those from `begin` to `end`; every one has passed its checksum. */
  async* get(key, begin = 0, end = Infinity) {
    const shard = this.shardOf(key);
    const {object, inline_data: inline, chunks} = await this.read('GetObject',
      {key, offset_bytes: begin}, {shard});
    const size = Number(object.size_bytes);
    if (begin > 0 && begin >= size) {
      throw new BallastError(grpc.status.OUT_OF_RANGE, `'${key}' has ${size} bytes`);
    }
    end = Math.min(end, size);
    if (object.is_inline) {
      if (crc32c(inline) !== object.crc32c) throw damaged(`'${key}'`);
      yield inline.subarray(begin, end);
      return;
    }
    for (let page = chunks, next; begin < end; begin = next) {
      const holds = ({offset_bytes: offset, length_bytes: length}) =>
        begin >= Number(offset) && begin < Number(offset) + length;
      let chunk = page.find(holds);
      const refetch = async () => {
        page = (await this.read('GetChunks', {key, generation: object.generation,
          offset_bytes: begin, count: 1024}, {shard})).chunks;
        chunk = page[0];
      };
      if (!chunk) await refetch();
      const first = begin - Number(chunk.offset_bytes);
      next = Math.min(end, begin - first + chunk.length_bytes);
      yield await this.readChunk(() => chunk, refetch, first, next - begin);
    }
  }

  /** Yields facts of all objects whose key begins with `prefix`, by the bytes of their keys. */
  async* list(prefix = '') {
    for (let page, after = ''; after !== undefined;) {
      [page, after] = await this.listPage(prefix, after);
      yield* page;
    }
  }

  /** The next facts from all groups, and the key to go on after, or undefined at the end. */
  async listPage(prefix, after) {
    const pages = [];
    // Each page says which shards it is of, a bit each, or nothing if it is of all.
    const isListed = (shard) => pages.some(
      ({shards}) => shards.length === 0 || (shards[shard >> 3] >> (shard & 7)) & 1);
    for (const retry = new Retry(this.seconds);;) {
      for (const {group_id: group} of this.configuration.groups) {
        pages.push(await this.read('ListObjects', {prefix, start_after: after}, {group}));
      }
      if (this.configuration.shard_owner.every((owner, shard) => !owner || isListed(shard))) break;
      const moving = new BallastError(grpc.status.UNAVAILABLE, 'a shard is on its way to another group',
        {reason: 'REASON_NOT_READY'});
      if (!await retry.again(moving)) throw moving;
      await this.refresh();
    }
    const byKey = (a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key));
    // Behind the end of the shortest page not everything is known.
    const [end] = pages.filter(({more}) => more).map(({objects}) => objects.at(-1)).sort(byKey);
    const found = new Map(pages.flatMap(({objects}) => objects).map((facts) => [facts.key, facts]));
    const known = [...found.values()].filter((facts) => !end || byKey(facts, end) <= 0);
    return [known.sort(byKey), end?.key];
  }

  async remove(key) {
    return (await this.mutate('DeleteObject', {key}, this.shardOf(key))).generation;
  }

  // --- bytes -------------------------------------------------------------------------------------

  async storeChunk(shard, draft, position, data) {
    const retry = new Retry(this.seconds);
    const avoid = [];
    for (;;) {
      const {chunks: [{handle, servers}]} = await this.mutate('AllocateChunks', {
        draft_id: draft.draft_id, chunk_count: 1, chunk_bytes: data.length,
        avoid_server_ids: avoid}, shard);
      try {
        await this.writeChunk(handle, servers, data);
        await this.mutate('SealChunks', {draft_id: draft.draft_id, chunks: [{handle, position,
          length_bytes: data.length, crc32c: crc32c(data),
          server_indexes: servers.map((s) => s.server_index)}]}, shard);
        return;
      } catch (error) {
        // This handle is spent: another one, on other servers.
        avoid.push(error.detail?.server_id || servers[0].server_id);
        const failed = new BallastError(error.code, `storing chunk ${position}: ${error.message}`,
          {reason: 'REASON_CHAIN_FAILED'});
        if (!await retry.again(failed)) throw failed;
      }
    }
  }

  writeChunk(handle, [first, ...forward], data) {
    return new Promise((resolve, reject) => {
      const call = this.stub('ChunkData', first.address).WriteChunk(
        this.metadata, {deadline: Date.now() + STREAM_SECONDS * 1000},
        (error) => error ? reject(BallastError.of(error, first.address, ERRORS)) : resolve());
      call.on('error', () => {});  // the callback has it
      const send = (at) => {
        for (let more = true; more && at < data.length; at += MESSAGE) {
          const part = data.subarray(at, at + MESSAGE);
          const message = {offset_bytes: at, block_crc32c: blocks(part), data: part};
          if (at === 0) {
            message.header = {handle, server_id: first.server_id, forward,
              length_hint_bytes: data.length};
          }
          if (at + part.length === data.length) {
            message.finish = {length_bytes: data.length, crc32c: crc32c(data)};
          }
          more = call.write(message);
        }
        if (at < data.length) call.once('drain', () => send(at));
        else call.end();
      };
      send(0);
    });
  }

  async readChunk(chunk, refetch, first, length) {
    for (const retry = new Retry(this.seconds);;) {
      let failed = new BallastError(grpc.status.UNAVAILABLE, 'a chunk has no live replica now',
        {reason: 'REASON_CHUNK_UNAVAILABLE'});
      for (const replica of chunk().replicas) {
        try {
          return await this.readReplica(replica, chunk().handle, first, length);
        } catch (error) {
          failed = new BallastError(error.code, error.message, {reason: 'REASON_CHUNK_UNAVAILABLE'});
        }
      }
      if (!await retry.again(failed)) throw failed;
      await refetch();
    }
  }

  async readReplica({address, server_id: id}, handle, first, length) {
    const call = this.stub('ChunkData', address).ReadChunk(
      {handle, offset_bytes: first, length_bytes: length, server_id: id}, this.metadata,
      {deadline: Date.now() + STREAM_SECONDS * 1000});
    const begin = first - first % BLOCK;  // the range is widened to whole blocks
    const parts = [];
    let next = begin;
    try {
      for await (const {offset_bytes: offset, block_crc32c: sums, data} of call) {
        if (Number(offset) !== next || blocks(data).join() !== sums.join()) throw damaged(address);
        parts.push(data);
        next += data.length;
      }
    } catch (error) {
      throw error instanceof BallastError ? error : BallastError.of(error, address, ERRORS);
    }
    if (next < first + length) throw damaged(address);
    return Buffer.concat(parts).subarray(first - begin, first - begin + length);
  }

  // --- calls -------------------------------------------------------------------------------------

  shardOf(key) {
    return Number(xxh64(Buffer.from(key)) % this.shards);
  }

  groupOf(shard) {
    return this.serving.get(shard) ?? this.configuration.shard_owner[shard];
  }

  members(group) {
    return this.configuration.groups.find((g) => g.group_id === group).masters.map((m) => m.address);
  }

  leader(group) {
    const members = this.members(group);
    const known = this.leaders.get(group);
    return members.includes(known) ? known : members[0];
  }

  stub(service, address) {
    const name = `${service} ${address}`;
    if (!this.stubs.has(name)) {
      this.stubs.set(name, new V1[service](address, ...this.transport));
    }
    return this.stubs.get(name);
  }

  /** One try of a unary call. */
  once(service, method, address, request, seconds = TRY_SECONDS) {
    return new Promise((resolve, reject) => this.stub(service, address)[method](
      request, this.metadata, {deadline: Date.now() + seconds * 1000},
      (error, reply) => error ? reject(BallastError.of(error, address, ERRORS)) : resolve(reply)));
  }

  async control(method, request) {
    for (const retry = new Retry(this.seconds);;) {
      try {
        return await this.once('ShardControl', method, this.controllers[0], request);
      } catch (error) {
        this.controllers.push(this.controllers.shift());
        const hint = error.detail.leader_address;
        if (hint) this.controllers = [hint, ...this.controllers.filter((a) => a !== hint)];
        if (!await retry.again(error)) throw error;
      }
    }
  }

  async refresh() {
    this.configuration = (await this.control('Query', {})).configuration;
    this.serving.clear();
    if (!this.configuration) {
      throw new BallastError(grpc.status.FAILED_PRECONDITION, 'no group of masters has joined yet');
    }
  }

  /** A call to the leader of a shard's group, or of a group. */
  async read(method, request, {shard, group}, retry = new Retry(this.seconds)) {
    for (;;) {
      const whose = group ?? this.groupOf(shard);
      const address = this.leader(whose);
      try {
        return await this.once('Master', method, address, request);
      } catch (error) {
        const members = this.members(whose);
        if (error.reason === 'WRONG_GROUP') {
          const serving = error.detail.serving_group;
          const known = () => this.configuration.groups.some((g) => g.group_id === serving);
          if (!known()) await this.refresh();
          this.serving.delete(shard);
          if (known() && shard !== undefined) this.serving.set(shard, serving);
        } else if (members.includes(error.detail.leader_address)) {
          this.leaders.set(whose, error.detail.leader_address);
        } else if (!error.reason || error.reason === 'NOT_LEADER') {
          this.leaders.set(whose, members[(members.indexOf(address) + 1) % members.length]);
        }
        if (!await retry.again(error)) throw error;
      }
    }
  }

  /** As read, for a call with effect: it has the same request id in every try, so it takes effect once. */
  async mutate(method, request, shard) {
    if (!this.sessions.has(shard)) {
      const {session_ids: [id]} = await this.read('OpenSessions', {shards: [shard]}, {shard});
      this.sessions.set(shard, {id, sequence: 0});
    }
    const session = this.sessions.get(shard);
    const sequence = ++session.sequence;
    const retry = new Retry(this.seconds);
    const named = {...request,
      request: {session_id: session.id, sequence, first_incomplete: sequence}};
    try {
      return await this.read(method, named, {shard}, retry);
    } catch (error) {
      if (error.reason === 'SESSION_EXPIRED') {
        this.sessions.delete(shard);
        if (!retry.anyUnknown) return this.mutate(method, request, shard);  // nothing has happened
      }
      if (error.reason === 'SESSION_EXPIRED' || (retry.anyUnknown && !error.reason)) {
        throw new BallastError(grpc.status.UNAVAILABLE, 'it is not known whether it happened: ' +
          error.message, {reason: 'REASON_OUTCOME_UNKNOWN'});
      }
      throw error;
    }
  }
}

const damaged = (what) => new BallastError(grpc.status.DATA_LOSS, `${what}: bytes without their checksum`,
  {reason: 'REASON_CHECKSUM_MISMATCH'});

/** The same bytes in Buffers of `size`, the last one shorter. */
async function* rechunk(source, size) {
  let parts = [], have = 0;
  for await (let part of source) {
    while (part.length > 0) {
      const some = part.subarray(0, size - have);
      parts.push(some);
      have += some.length;
      part = part.subarray(some.length);
      if (have === size) {
        yield Buffer.concat(parts);
        [parts, have] = [[], 0];
      }
    }
  }
  if (have > 0) yield Buffer.concat(parts);
}

module.exports = {Client};
