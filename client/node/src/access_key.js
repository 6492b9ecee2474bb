// SPDX-License-Identifier: Apache-2.0
"use strict";
// Signatures of calls of the Objects service (docs/reference/clients.md).

const { createHash, createHmac } = require("node:crypto");
const { invalidArgument } = require("./errors");

/**
 * Returns the function that makes the headers of one attempt. Its `subject` is the request's key, prefix or bucket.
 * @param {import("../types").ClientOptions} options
 * @returns {(method: string, subject: string, unixMs: number) => Record<string, string>}
 */
function signerOf({ accessKeyId, secretAccessKey, sessionToken }) {
  if ((accessKeyId ?? secretAccessKey ?? sessionToken) === undefined) return () => ({});
  if (!accessKeyId || !secretAccessKey) {
    throw invalidArgument("an access key needs both 'accessKeyId' and 'secretAccessKey'");
  }
  if (/[^ -~]/.test(accessKeyId + (sessionToken ?? ""))) {
    throw invalidArgument("'accessKeyId' and 'sessionToken' must be printable ASCII");
  }
  return (method, subject, unixMs) => {
    const time = String(Math.floor(unixMs / 1000));
    const digest = createHash("sha256").update(subject).digest("hex");
    const signed = ["BALLAST1", method, time, digest].join("\n");
    return {
      "ballast-access-key": accessKeyId,
      "ballast-time": time,
      "ballast-subject": digest,
      "ballast-signature": createHmac("sha256", secretAccessKey).update(signed).digest("hex"),
      ...(sessionToken && { "ballast-session-token": sessionToken }),
    };
  };
}

module.exports = { signerOf };
