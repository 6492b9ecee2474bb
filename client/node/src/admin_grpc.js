// SPDX-License-Identifier: Apache-2.0
"use strict";
// The Admin service by gRPC. Messages are converted from and to the JSON form of the HTTP API
// (admin/message_json.cc), so that both transports have the same types.

const protobuf = require("protobufjs");
const { invalidArgument } = require("./errors");

/** @type {Record<string, number>} */
const HEX_DIGITS = { handle: 16, crc32c: 8 };

/** @param {protobuf.Field} field */
function hexDigitsOf({ name, type }) {
  return /^(uint|fixed)/.test(type) && Object.hasOwn(HEX_DIGITS, name) ? HEX_DIGITS[name] : undefined;
}

/** @param {protobuf.Field} field */
function encodingOf(field) {
  return field.options?.["(base64)"] ? "base64" : "utf8";
}

/**
 * @param {protobuf.Field} field
 * @param {unknown} value
 * @returns {unknown}
 */
function valueToJson(field, value) {
  const type = field.resolvedType;
  if (type instanceof protobuf.Type) return toJson(type, /** @type {object} */ (value));
  if (type instanceof protobuf.Enum) return type.valuesById[Number(value)] ?? type.valuesById[0];
  if (field.bytes) return Buffer.from(/** @type {Uint8Array} */ (value)).toString(encodingOf(field));
  const digits = hexDigitsOf(field);
  if (digits) return BigInt(String(value)).toString(16).padStart(digits, "0");
  return field.long ? Number(String(value)) : value;
}

/**
 * @param {protobuf.Type} type
 * @param {object} message
 */
function toJson(type, message) {
  /** @type {Record<string, unknown>} */
  const json = {};
  for (const field of type.fieldsArray) {
    const value = Reflect.get(message, field.name);
    const hasPresence = field.partOf || field.resolvedType instanceof protobuf.Type;
    if (field.repeated) json[field.name] = value.map((/** @type {unknown} */ one) => valueToJson(field, one));
    else if (!hasPresence || Object.hasOwn(message, field.name)) json[field.name] = valueToJson(field, value);
  }
  return json;
}

/**
 * @param {protobuf.Field} field
 * @param {unknown} value
 * @param {string} path
 * @returns {unknown}
 */
function valueFromJson(field, value, path) {
  const expected = (/** @type {string} */ what) => invalidArgument(`'${path}' must be ${what}`);
  const type = field.resolvedType;
  if (type instanceof protobuf.Type) return fromJson(type, value, `${path}.`);
  if (type instanceof protobuf.Enum) {
    if (typeof value === "string" && Object.hasOwn(type.values, value)) return type.values[value];
    throw expected(`one of ${Object.keys(type.values).join(", ")}`);
  }
  if (field.bytes || field.type === "string") {
    if (typeof value !== "string") throw expected("a string");
    return field.bytes ? Buffer.from(value, encodingOf(field)) : value;
  }
  if (field.type === "bool") {
    if (typeof value !== "boolean") throw expected("true or false");
    return value;
  }
  if (field.type === "double" || field.type === "float") {
    if (!Number.isFinite(value)) throw expected("a number");
    return value;
  }
  const text = hexDigitsOf(field) && typeof value === "string" ? `0x${value}` : String(value);
  if (!/^(-?\d+|0x[\da-f]+)$/i.test(text)) throw expected("a whole number");
  const number = BigInt(text);
  const wrap = /^(uint|fixed)/.test(field.type) ? BigInt.asUintN : BigInt.asIntN;
  if (wrap(field.long ? 64 : 32, number) !== number) throw expected(`in the range of ${field.type}`);
  return field.long ? String(number) : Number(number);
}

/**
 * Rejects what the HTTP API rejects; the encoder would drop or coerce it.
 * @param {protobuf.Type} type
 * @param {unknown} json
 */
function fromJson(type, json, prefix = "") {
  if (typeof json !== "object" || json === null || Array.isArray(json)) {
    throw invalidArgument(`'${prefix.slice(0, -1) || "the request"}' must be an object`);
  }
  /** @type {Record<string, unknown>} */
  const message = {};
  for (const [name, value] of Object.entries(json)) {
    if (value === undefined) continue;
    const path = prefix + name;
    const field = type.fieldsArray.find((one) => one.name === name);
    if (!field) throw invalidArgument(`unknown field '${path}'`);
    if (value === null) continue;
    const other = field.partOf?.oneof.find((one) => Object.hasOwn(message, one));
    if (other) throw invalidArgument(`'${path}' excludes '${other}'`);
    if (!field.repeated) message[name] = valueFromJson(field, value, path);
    else if (Array.isArray(value)) message[name] = value.map((one) => valueFromJson(field, one, path));
    else throw invalidArgument(`'${path}' must be an array`);
  }
  return message;
}

/**
 * @param {import("./cluster").ClusterInstance} cluster
 * @returns {import("./admin").Transport}
 */
function grpcTransport(cluster) {
  return {
    endpoints: cluster.endpoints,
    timeoutMs: cluster.timeoutMs,
    async *call(address, method, json, settings) {
      const request = method.request.encode(method.request.fromObject(fromJson(method.request, json))).finish();
      for await (const response of cluster.call(address, method, [request], settings)) {
        yield toJson(method.response, method.response.decode(response));
      }
    },
  };
}

module.exports = { grpcTransport };
