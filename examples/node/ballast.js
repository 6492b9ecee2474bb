#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
'use strict';

const fs = require('node:fs');

const USAGE = `usage: ballast.js put FILE KEY           store a file, or standard input (-)
       ballast.js get KEY [FIRST-LAST]   to standard output; the range includes both ends
       ballast.js ls [PREFIX]            each name with a line feed behind it
       ballast.js rm KEY
BALLAST_CLUSTER names the shard controllers, HOST:PORT with commas between.
BALLAST_CREDENTIALS names the directory that 'ballast credentials' wrote, for a secured cluster.
`;

async function write(bytes) {
  if (!process.stdout.write(bytes)) await new Promise((on) => process.stdout.once('drain', on));
}

const VERBS = {
  put: [2, 2, async (client, file, key) => {
    await client.put(key, file === '-' ? process.stdin : fs.createReadStream(file));
  }],
  get: [1, 2, async (client, key, range = '0-') => {
    const [, first, last] = /^(\d+)-(\d*)$/.exec(range) ?? [];
    if (first === undefined) throw new Error(`'${range}' is no range; write FIRST-LAST or FIRST-`);
    const end = last ? Number(last) + 1 : Infinity;
    for await (const bytes of client.get(key, Number(first), end)) await write(bytes);
  }],
  ls: [0, 1, async (client, prefix) => {
    for await (const {key} of client.list(prefix)) await write(`${key}\n`);
  }],
  rm: [1, 1, async (client, key) => {
    await client.remove(key);
  }],
};

async function main([verb, ...words]) {
  const [least, most, run] = VERBS[verb] ?? [1, 0];
  if (words.length < least || words.length > most) {
    process.stderr.write(USAGE);
    return 2;
  }
  let client;
  try {
    const {Client} = require('./client');
    client = await Client.connect(process.env.BALLAST_CLUSTER || '127.0.0.1:7400', 60,
      process.env.BALLAST_CREDENTIALS);
    await run(client, ...words);
    return 0;
  } catch (error) {
    const text = error.code === 'MODULE_NOT_FOUND' ? 'run npm install in examples/node first'
      : `${error.message}${error.reason ? ` [${error.reason}]` : ''}`;
    process.stderr.write(`ballast.js: ${text.replace(/[\x00-\x1f\x7f-\x9f]/g, '?')}\n`);
    return 1;
  } finally {
    await client?.close();
  }
}

process.stdout.on('error', (error) => process.exit(error.code === 'EPIPE' ? 0 : 1));
main(process.argv.slice(2)).then((code) => { process.exitCode = code; });
