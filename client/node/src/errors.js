// SPDX-License-Identifier: Apache-2.0
"use strict";
// The errors that callers see. types/index.d.ts says what each means.

class BallastError extends Error {
  /**
   * @param {string} message
   * @param {import("../types").ErrorDetails} details
   */
  constructor(message, { code, reason = "", s3Code = "", cause }) {
    super(message, cause === undefined ? {} : { cause });
    this.name = new.target.name;
    this.code = code;
    this.reason = reason;
    this.s3Code = s3Code;
  }
}

class AlreadyExistsError extends BallastError {}
class ChecksumError extends BallastError {}
class InvalidArgumentError extends BallastError {}
class NotFoundError extends BallastError {}
class ObjectChangedError extends BallastError {}
class OutcomeUnknownError extends BallastError {}
class OutOfRangeError extends BallastError {}
class PermissionDeniedError extends BallastError {}
class PreconditionFailedError extends BallastError {}
class ResourceExhaustedError extends BallastError {}
class UnauthenticatedError extends BallastError {}
class UnavailableError extends BallastError {}

/** @type {Record<string, typeof BallastError>} */
const CLASS_OF_CODE = {
  ALREADY_EXISTS: AlreadyExistsError,
  DATA_LOSS: ChecksumError,
  DEADLINE_EXCEEDED: UnavailableError,
  FAILED_PRECONDITION: PreconditionFailedError,
  INVALID_ARGUMENT: InvalidArgumentError,
  NOT_FOUND: NotFoundError,
  OUT_OF_RANGE: OutOfRangeError,
  PERMISSION_DENIED: PermissionDeniedError,
  RESOURCE_EXHAUSTED: ResourceExhaustedError,
  UNAUTHENTICATED: UnauthenticatedError,
  UNAVAILABLE: UnavailableError,
};

/** @param {{message: string, code: string, reason: string, s3Code: string}} failure */
function errorOf({ message, code, reason, s3Code }) {
  const Class = reason === "GENERATION_GONE" ? ObjectChangedError : (CLASS_OF_CODE[code] ?? BallastError);
  return new Class(message, { code, reason, s3Code });
}

/** @param {string} message */
function invalidArgument(message) {
  return new InvalidArgumentError(message, { code: "INVALID_ARGUMENT", reason: "INVALID_ARGUMENT" });
}

/**
 * Protocol Buffers would turn NaN or a fraction into another valid number.
 * @param {Record<string, number | undefined>} options
 */
function checkWholeNumbers(options) {
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !(Number.isSafeInteger(value) && value >= 0)) {
      throw invalidArgument(`'${name}' must be a whole number, at least 0`);
    }
  }
}

module.exports = {
  AlreadyExistsError,
  BallastError,
  ChecksumError,
  InvalidArgumentError,
  NotFoundError,
  ObjectChangedError,
  OutcomeUnknownError,
  OutOfRangeError,
  PermissionDeniedError,
  PreconditionFailedError,
  ResourceExhaustedError,
  UnauthenticatedError,
  UnavailableError,
  checkWholeNumbers,
  errorOf,
  invalidArgument,
};
