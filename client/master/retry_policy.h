// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/public/options.h"
#include "common/base/rng.h"

// When and whether to try a failed call again. Pure: no clock, no waiting, no channel; the caller
// says how many tries it made and how long ago it began, and does the waiting itself.

namespace ballast::client {

// What one try tells about the operation.
enum class TryOutcome {
  kSuccess,
  kFinal,        // refused for good; trying again cannot help
  kNotExecuted,  // this try did nothing, and another one may succeed
  kUnknown,      // this try may have taken effect; only the same request id may be tried again
};

// Of a status that a Ballast server or the transport gave. Errors with one of our reasons are taken
// at their word; bare UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED, UNKNOWN, INTERNAL and
// RESOURCE_EXHAUSTED come from the transport and leave the outcome open.
TryOutcome OutcomeOf(const absl::Status& status);

// What is left of `total` for the last try.
constexpr absl::Duration kLastTry = absl::Milliseconds(200);

struct RetryDecision {
  bool retry = false;
  absl::Duration wait;  // before the next try; 0 if `retry` is false
};

// True for a NOT_LEADER that names the leader, and a WRONG_GROUP: the caller knows better at once.
bool IsRoutingHint(const absl::Status& status);

// After `tries` >= 1 tries that began `elapsed` ago, the last of which gave `status` (not OK), and the
// `hints` before it routing hints.
//
// The wait is uniform in [half, full] of first_wait * 2^(tries - 1), cut at wait_max and at a quarter
// of what has passed (at the beginning: at 100 ms, and behind a routing hint at 5), and never below the
// server's hint.retry_after_ms. Three routing hints in a row cost no wait and count as no try. A wait
// that would end past `total` is shortened, so that the last try comes just before the end (kLastTry). Stops when the outcome is final, tries_max is reached or `total` is over.
RetryDecision DecideRetry(const RetryLimits& limits, int tries, absl::Duration elapsed,
                          const absl::Status& status, Rng& rng, int hints = 0);

}  // namespace ballast::client
