// SPDX-License-Identifier: Apache-2.0
'use strict';
// The two functions that a client needs and Node does not have: docs/reference/clients.md has test vectors.

const {crc32c, xxh64} = require('../../client/node/src/checksums');

module.exports = {crc32c, xxh64};
