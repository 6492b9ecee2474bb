// SPDX-License-Identifier: Apache-2.0
// node s3_clients.js aws-sdk|minio ENDPOINT FOLDER: puts the files of a folder, reads them back, lists, copies
// and deletes them. The keys are in the environment, as for the AWS tools.
'use strict';

const assert = require('assert');
const fs = require('fs');
const path = require('path');
const {Readable} = require('stream');
const {buffer} = require('stream/consumers');

const [, , client, endpoint, folder] = process.argv;
const bucket = `node-${client}`;
const files = fs.readdirSync(folder, {recursive: true, withFileTypes: true})
  .filter((one) => one.isFile())
  .map((one) => path.relative(folder, path.join(one.parentPath, one.name)));

async function awsSdk() {
  const {S3, GetObjectCommand} = require('@aws-sdk/client-s3');
  const {Upload} = require('@aws-sdk/lib-storage');
  const s3 = new S3({endpoint, region: 'us-east-1'});
  await s3.createBucket({Bucket: bucket});
  for (const [number, file] of files.entries()) {
    const body = fs.readFileSync(path.join(folder, file));
    // A buffer, a stream whose length is known, and one that lib-storage cuts into parts.
    await s3.putObject({Bucket: bucket, Key: `buffer/${file}`, Body: body});
    await s3.putObject({Bucket: bucket, Key: `stream/${file}`, Body: fs.createReadStream(path.join(folder, file)),
      ContentLength: body.length, Metadata: {number: `${number}`}});
    await new Upload({client: s3, params: {Bucket: bucket, Key: `parts/${file}`, Body: Readable.from([body])}}).done();
    await s3.copyObject({Bucket: bucket, Key: `copy/${file}`, CopySource: encodeURI(`${bucket}/stream/${file}`)});
    for (const how of ['buffer', 'stream', 'parts', 'copy']) {
      const got = await s3.send(new GetObjectCommand({Bucket: bucket, Key: `${how}/${file}`}));
      assert(body.equals(Buffer.from(await got.Body.transformToByteArray())), `${how}/${file}`);
      if (how === 'copy') assert.strictEqual(got.Metadata.number, `${number}`);
    }
  }
  const listed = await s3.listObjectsV2({Bucket: bucket, Prefix: 'parts/'});
  assert.deepStrictEqual(listed.Contents.map((one) => one.Key.slice(6)).sort(), [...files].sort());
  const all = (await s3.listObjectsV2({Bucket: bucket})).Contents.map(({Key}) => ({Key}));
  assert.strictEqual((await s3.deleteObjects({Bucket: bucket, Delete: {Objects: all}})).Errors, undefined);
  await s3.deleteBucket({Bucket: bucket});
}

async function minio() {
  const {Client} = require('minio');
  const url = new URL(endpoint);
  const s3 = new Client({endPoint: url.hostname, port: Number(url.port), useSSL: false,
    accessKey: process.env.AWS_ACCESS_KEY_ID, secretKey: process.env.AWS_SECRET_ACCESS_KEY});
  await s3.makeBucket(bucket);
  for (const file of files) {
    const body = fs.readFileSync(path.join(folder, file));
    await s3.fPutObject(bucket, `file/${file}`, path.join(folder, file), {});
    await s3.putObject(bucket, `stream/${file}`, Readable.from([body]));  // of unknown length: its part is number 2
    for (const how of ['file', 'stream']) {
      assert(body.equals(await buffer(await s3.getObject(bucket, `${how}/${file}`))), `${how}/${file}`);
    }
  }
  const names = [];
  for await (const one of s3.listObjectsV2(bucket, '', true)) names.push(one.name);
  assert.deepStrictEqual(names.sort(), files.flatMap((one) => [`file/${one}`, `stream/${one}`]).sort());
  await s3.removeObjects(bucket, names);
  await s3.removeBucket(bucket);
}

({'aws-sdk': awsSdk, minio})[client]().catch((error) => {
  console.error(error);
  process.exit(1);
});
