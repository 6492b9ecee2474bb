// SPDX-License-Identifier: Apache-2.0
'use strict';
// What a failed call says, and what to do about it (docs/reference/clients.md#errors).

const {status} = require('@grpc/grpc-js');
const {TRANSPORT_CODES, backoffMs} = require('../../client/node/src/retry');

// Refused before anything happened; another try, here or elsewhere, may succeed.
const NOT_EXECUTED = new Set(['NOT_LEADER', 'WRONG_GROUP', 'NOT_READY', 'OVERLOADED',
  'CHUNK_UNAVAILABLE', 'PEER_UNREACHABLE', 'CHAIN_FAILED']);

/** code: of grpc.status. reason: such as OBJECT_NOT_FOUND, '' if the transport failed. detail: an
 *  ErrorDetail with at most one hint. outcome: 'final', 'not executed' or 'unknown'. */
class BallastError extends Error {
  constructor(code, text, detail = {reason: ''}) {
    super(text);
    this.code = code;
    this.detail = detail;
    this.reason = String(detail.reason).replace(/^REASON_(UNSPECIFIED)?/, '');
    this.outcome = NOT_EXECUTED.has(this.reason) ? 'not executed'
      : this.reason === 'OUTCOME_UNKNOWN' || (!this.reason && TRANSPORT_CODES.has(status[code])) ? 'unknown'
        : 'final';
  }

  /** Of an error of grpc-js. `types`: the messages of protos/errors.proto. */
  static of(error, address, types) {
    const text = `${address}: ${error.details || error.message}`;
    const [trailer] = error.metadata?.get('grpc-status-details-bin') ?? [];
    if (trailer) {
      try {
        const packed = types.StatusDetails.deserialize(trailer).details
          .find(({type_url: url}) => url.endsWith('/ballast.v1.ErrorDetail'));
        if (packed) {
          return new BallastError(error.code, text, types.ErrorDetail.deserialize(packed.value));
        }
      } catch (_) {
        // A trailer that cannot be read counts as absent.
      }
    }
    return new BallastError(error.code ?? status.UNKNOWN, text);
  }
}

/** The tries of one operation: pauses double from 20 ms to 5 s with jitter, are never shorter than the
 *  server's hint, and there is none while a hint says where to go on. */
class Retry {
  constructor(seconds) {
    this.end = performance.now() + seconds * 1000;
    this.tries = 0;
    this.anyUnknown = false;  // some try may have taken effect
  }

  /** After a failed try: pauses and returns true, or returns false. */
  async again(error) {
    ++this.tries;
    this.anyUnknown ||= error.outcome === 'unknown';
    const left = this.end - performance.now() - 200;  // some time for the last try
    if (error.outcome === 'final' || left <= 0) return false;
    const knowsBetter = error.reason === 'WRONG_GROUP' || error.detail.leader_address;
    const pause = knowsBetter && this.tries <= 3 ? 0 : backoffMs(this.tries);
    await new Promise((resolve) => setTimeout(
      resolve, Math.min(Math.max(pause, error.detail.retry_after_ms ?? 0), left)));
    return true;
  }
}

module.exports = {BallastError, Retry};
