// SPDX-License-Identifier: Apache-2.0
"use strict";
// The proto files are parsed on first use, so no code is generated.

const path = require("node:path");
const protobuf = require("protobufjs");

const TOP = path.join(__dirname, "..", "..", "..");

const root = new protobuf.Root();
root.resolvePath = (_origin, file) =>
  file.startsWith("google/") ? require.resolve(`protobufjs/${file}`) : path.join(TOP, file);

/** @param {string} name */
function load(name) {
  return root.loadSync(`protos/${name}.proto`, { keepCase: true }).resolveAll();
}

/**
 * @typedef {object} Method
 * @property {string} name
 * @property {string} path
 * @property {protobuf.Type} request
 * @property {protobuf.Type} response
 * @property {boolean} streams
 * @property {Record<string, unknown>} options
 */

/** @type {Map<string, Method[]>} */
const services = new Map();

/**
 * @param {string} file
 * @param {string} service
 */
function methodsOf(file, service) {
  const methods =
    services.get(service) ??
    load(file)
      .lookupService(service)
      .methodsArray.map((method) => ({
        name: method.name,
        path: `/${service}/${method.name}`,
        request: /** @type {protobuf.Type} */ (method.resolvedRequestType),
        response: /** @type {protobuf.Type} */ (method.resolvedResponseType),
        streams: Boolean(method.responseStream),
        options: method.options ?? {},
      }));
  services.set(service, methods);
  return methods;
}

function adminMethods() {
  return methodsOf("admin_service", "ballast.v1.admin.Admin");
}

/** @param {"Put" | "Get" | "Stat" | "List" | "Delete" | "CreateBucket" | "ListEndpoints"} name */
function objectMethod(name) {
  return /** @type {Method} */ (
    methodsOf("object_service", "ballast.v1.objects.Objects").find((one) => one.name === name)
  );
}

/**
 * The reason and hint in the trailer grpc-status-details-bin. An invalid trailer counts as absent.
 * @param {Buffer} trailer
 * @returns {{reason?: string, retryAfterMs?: number}}
 */
function errorDetailOf(trailer) {
  const [Status, Detail] = [
    load("errors").lookupType("ballast.v1.StatusDetails"),
    root.lookupType("ballast.v1.ErrorDetail"),
  ];
  try {
    for (const { type_url: url, value } of Status.toObject(Status.decode(trailer), { arrays: true }).details) {
      if (!url.endsWith("/ballast.v1.ErrorDetail")) continue;
      const detail = Detail.toObject(Detail.decode(value), { enums: String, defaults: true });
      return { reason: String(detail.reason), retryAfterMs: detail.retry_after_ms };
    }
    return {};
  } catch {
    return {};
  }
}

module.exports = { adminMethods, errorDetailOf, objectMethod };
