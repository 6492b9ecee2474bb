// SPDX-License-Identifier: Apache-2.0
"use strict";
// When and where a failed call is repeated. examples/node uses this file too, so it must load without any package.

const { setTimeout: sleep } = require("node:timers/promises");
const { OutcomeUnknownError, errorOf, invalidArgument } = require("./errors");

/** Codes that the transport produces too: without a reason, the operation may have happened. */
const TRANSPORT_CODES = new Set([
  "UNAVAILABLE",
  "DEADLINE_EXCEEDED",
  "CANCELLED",
  "UNKNOWN",
  "INTERNAL",
  "RESOURCE_EXHAUSTED",
]);
const REFUSALS = new Set(["NOT_READY", "OVERLOADED", "WRONG_CLUSTER"]);
const TIMEOUT_MS_MAX = 600_000;

/** Doubles from 20 ms, less a random amount of up to half. */
function backoffMs(/** @type {number} */ failures, maxMs = 5000) {
  return Math.min(20 * 2 ** (failures - 1), maxMs) * (0.5 + Math.random() / 2);
}

/** One failed attempt. It never reaches the caller. */
class Failure extends Error {
  /**
   * @param {string} address
   * @param {string} text
   * @param {{code: string, reason?: string, s3Code?: string, retryAfterMs?: number, sent?: boolean, served?: boolean,
   *   final?: boolean}} facts
   */
  constructor(
    address,
    text,
    { code, reason = "", s3Code = "", retryAfterMs = 0, sent = true, served = false, final = false },
  ) {
    super(`${address}: ${text}`);
    this.code = code;
    this.reason = reason.replace(/^(REASON_)?(UNSPECIFIED)?/, "");
    this.s3Code = s3Code;
    this.retryAfterMs = retryAfterMs;
    /** False if no connection was made. */
    this.sent = sent;
    /** True if the method's handler produced it. */
    this.served = served;
    /** True if another attempt cannot help, whatever the code. */
    this.final = final;
  }

  /** @returns {"not executed" | "unknown" | "final"} */
  get outcome() {
    if (!this.sent || REFUSALS.has(this.reason)) return "not executed";
    if (this.final) return "final";
    if (this.code === "UNAVAILABLE" || this.reason === "SESSION_EXPIRED") return "unknown";
    return !this.reason && TRANSPORT_CODES.has(this.code) ? "unknown" : "final";
  }
}

/** The addresses of a cluster. All calls go to one of them, until it fails. */
class Endpoints {
  /** @param {string | readonly string[]} given */
  constructor(given) {
    this.given = (typeof given === "string" ? given.split(",") : given).map((one) => one.trim()).filter(Boolean);
    if (this.given[0] === undefined) throw invalidArgument("at least one endpoint is required");
    this.all = this.given;
    this.first = this.given[0];
    this.current = this.first;
  }

  /** @param {string[]} discovered */
  update(discovered) {
    this.all = [...new Set([...this.given, ...discovered])];
  }

  /** @param {string} address */
  avoid(address) {
    if (address === this.current)
      this.current = this.all[(this.all.indexOf(address) + 1) % this.all.length] ?? this.first;
  }
}

/** The attempts of one operation. */
class Retry {
  #endpoints;
  #failures = 0;
  #deadline = 0;
  #mayHaveChanged = false;

  /**
   * @param {Endpoints} endpoints
   * @param {number} defaultTimeoutMs
   * @param {import("../types").CallOptions} options
   */
  constructor(endpoints, defaultTimeoutMs, { timeoutMs = defaultTimeoutMs, signal }) {
    if (!(timeoutMs >= 1 && timeoutMs <= TIMEOUT_MS_MAX)) {
      throw invalidArgument(`'timeoutMs' must be from 1 to ${TIMEOUT_MS_MAX}`);
    }
    this.#endpoints = endpoints;
    this.address = endpoints.current;
    this.timeoutMs = timeoutMs;
    this.signal = signal;
    this.progressed();
  }

  get remainingMs() {
    return this.#deadline - performance.now();
  }

  /** Starts the timeout again, so that it does not limit the length of a transfer. */
  progressed() {
    this.#failures = 0;
    this.#deadline = performance.now() + this.timeoutMs;
  }

  /**
   * Returns when the next attempt should start at `address`, or throws the operation's error.
   * @param {unknown} failure
   * @param {{changes?: boolean, repeat?: boolean}} attempt `changes`: it may have changed the store.
   */
  async recover(failure, { changes = false, repeat = true } = {}) {
    this.signal?.throwIfAborted();
    if (!(failure instanceof Failure)) throw failure;
    const final = failure.outcome === "final";
    this.#mayHaveChanged ||= changes;
    if (!final) this.#endpoints.avoid(this.address);
    if (final || !repeat || this.remainingMs <= 0) {
      const cause = errorOf(failure);
      if (!this.#mayHaveChanged) throw cause;
      throw new OutcomeUnknownError(`the change may or may not have been made: ${failure.message}`, {
        code: "UNAVAILABLE",
        reason: "OUTCOME_UNKNOWN",
        cause,
      });
    }
    const pauseMs = Math.min(Math.max(backoffMs(++this.#failures, 1000), failure.retryAfterMs), this.remainingMs);
    await sleep(Math.max(pauseMs, 0), undefined, { signal: this.signal }).catch(() => this.signal?.throwIfAborted());
    this.address = this.#endpoints.current;
  }
}

/** @param {unknown} error */
function isUnknown(error) {
  return error instanceof Failure && error.outcome === "unknown";
}

module.exports = { Endpoints, Failure, Retry, TRANSPORT_CODES, backoffMs, isUnknown };
