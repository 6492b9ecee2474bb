#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# minio-js 8.0.7 (npm package `minio`, with fast-xml-parser 5.12.1), a stream of unknown length put to an S3 server.
#
# Upload ids are opaque strings. minio-js reads the answer that begins an upload with a parser that takes
# digits for a number, so an id of digits alone comes back changed, and the server knows no such upload. A
# server whose ids are numbers in hexadecimal fails only now and then: where no digit is above 9, or where one
# `e` among them looks like an exponent.
#
# Seen: "begun 0004000000000003, continued 4000000000003". A server can put a letter in front of its ids.
#
# Installs the package into a temporary folder, answers it from there, fails if what it does has changed.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
echo '{"private": true, "overrides": {"fast-xml-parser": "5.12.1"}}' >package.json
npm install --no-audit --no-fund minio@8.0.7 >&2

cat >upload.js <<'JS'
const http = require('http');
const {Readable} = require('stream');
const {Client} = require('minio');

const begun = '0004000000000003';
const server = http.createServer((request, response) => {
  request.resume().on('end', () => {
    const query = new URL(request.url, 'http://s3').searchParams;
    if (request.method === 'PUT') {
      console.log(`begun ${begun}, continued ${query.get('uploadId')}`);
      process.exit();
    }
    response.setHeader('Content-Type', 'application/xml');
    response.end(request.method === 'POST'
      ? `<InitiateMultipartUploadResult><Bucket>bucket</Bucket><Key>k</Key><UploadId>${begun}</UploadId></InitiateMultipartUploadResult>`
      : '<ListMultipartUploadsResult><Bucket>bucket</Bucket><IsTruncated>false</IsTruncated></ListMultipartUploadsResult>');
  });
}).listen(0, '127.0.0.1', () => {
  const client = new Client({endPoint: '127.0.0.1', port: server.address().port, useSSL: false,
    region: 'us-east-1', accessKey: 'key', secretKey: 'secret'});
  client.putObject('bucket', 'k', Readable.from(['bytes'])).catch((error) => {
    console.error(error);
    process.exit(1);
  });
});
JS
said=$(node upload.js)
echo "$said"
[ "$said" = "begun 0004000000000003, continued 4000000000003" ]
