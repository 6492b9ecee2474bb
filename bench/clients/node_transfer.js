// SPDX-License-Identifier: Apache-2.0
'use strict';
// usage: node_transfer.js DIRECTORY MIB ROUNDS ROWS, through node_transfer.py. Prints a line of JSON for each transfer.

const assert = require('node:assert/strict');
const {randomFillSync} = require('node:crypto');
const fs = require('node:fs');
const {pipeline} = require('node:stream/promises');
const {GetObjectCommand, PutObjectCommand, S3Client} = require('@aws-sdk/client-s3');
const {Upload} = require('@aws-sdk/lib-storage');
const {Client} = require('../..');

const BUCKET = 'bench';
const SMALL_CALLS = 200;

async function count(stream) {
  let bytes = 0;
  for await (const piece of stream) bytes += piece.length;
  return bytes;
}

/** Both clients have their default settings, with which only the package syncs a downloaded file. One row turns that off. */
function transfersOf(ballast, data, source, target) {
  const key = `${BUCKET}/ballast`;
  const s3 = new S3Client({forcePathStyle: true});
  const object = {Bucket: BUCKET, Key: 'aws-sdk'};
  const upload = (Body) => new Upload({client: s3, params: {...object, Body}}).done();
  const body = async () => (await s3.send(new GetObjectCommand(object))).Body;
  const [small, smallKey, smallObject] = [data.subarray(0, 1024), `${key}-small`, {...object, Key: 'aws-sdk-small'}];
  return {
    'put 1 KiB': {
      ballast: () => ballast.put(smallKey, small),
      'aws-sdk': () => s3.send(new PutObjectCommand({...smallObject, Body: small})),
      calls: SMALL_CALLS,
    },
    'get 1 KiB': {
      ballast: async () => (await ballast.get(smallKey)).data,
      'aws-sdk': async () => (await s3.send(new GetObjectCommand(smallObject))).Body.transformToByteArray(),
      check: (bytes) => small.equals(bytes),
      calls: SMALL_CALLS,
    },
    'put from memory': {ballast: () => ballast.put(key, data), 'aws-sdk': () => upload(data)},
    'put from a file': {
      ballast: () => ballast.putFile(key, source),
      'aws-sdk': () => upload(fs.createReadStream(source)),
    },
    'get as a stream': {
      ballast: async () => count((await ballast.getStream(key)).stream),
      'aws-sdk': async () => count(await body()),
      check: (bytes) => bytes === data.length,
    },
    'get into memory': {
      ballast: async () => (await ballast.get(key)).data,
      'aws-sdk': async () => (await body()).transformToByteArray(),
      check: (bytes) => data.equals(bytes),
    },
    'get into a file': {
      ballast: () => ballast.getFile(key, target),
      'aws-sdk': async () => pipeline(await body(), fs.createWriteStream(target)),
      check: () => data.equals(fs.readFileSync(target)),
    },
    'get into a file, not synced': {
      ballast: () => ballast.getFile(key, target, {sync: false}),
      'aws-sdk': async () => pipeline(await body(), fs.createWriteStream(target)),
      check: () => data.equals(fs.readFileSync(target)),
    },
  };
}

async function main([directory, mib, rounds, rows]) {
  const data = randomFillSync(Buffer.allocUnsafe(mib * 2 ** 20));
  const [source, target] = [`${directory}/source`, `${directory}/target`];
  fs.writeFileSync(source, data, {flush: true});
  const ballast = new Client();
  const transfers = transfersOf(ballast, data, source, target);
  for (let round = 0; round <= Number(rounds); ++round) {  // round 0 warms up
    for (const [row, {check = () => true, calls, ...clients}] of Object.entries(transfers)) {
      const stores = round === 0 && ['put 1 KiB', 'put from memory'].includes(row);  // what the gets read
      if (!stores && !RegExp(rows).test(row)) continue;
      for (const client of round % 2 ? ['ballast', 'aws-sdk'] : ['aws-sdk', 'ballast']) {
        const begin = performance.now();
        let result;
        for (let call = 0; call < (calls ?? 1); ++call) result = await clients[client]();
        const seconds = (performance.now() - begin) / 1000;
        assert.ok(check(result), `${client}: ${row}: the content is wrong`);
        fs.rmSync(target, {force: true});
        if (round > 0) console.log(JSON.stringify({client, row, seconds, calls}));
      }
    }
    await ballast.admin.reclaimSpace();
  }
}

main(process.argv.slice(2));
