// SPDX-License-Identifier: Apache-2.0
"use strict";

const { createAdmin } = require("./admin_http");
const { Client } = require("./client");
const {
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
} = require("./errors");
const { HashRing } = require("./hash_ring");

// Plain names, so that Node finds them for `import`.
module.exports = {
  Client,
  HashRing,
  createAdmin,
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
};
