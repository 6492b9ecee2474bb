// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/master/metadata_client.h"
#include "client/master/retry_loop.h"
#include "common/types/error.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

// Changes of who owns which shards, as an operator makes them: begun when the shards can move, and
// over when they have arrived. The shard controller knows when that is; masters tell how far they
// are.

namespace ballast::client {

// Calls `change` of the shard controller, again for as long as a shard that it would move is still
// on its way. Any other outcome is final: the controller's client has done its own retrying.
template <typename Change>
auto ChangeWhenPossible(RetryEnvironment& env, const RetryLimits& limits,
                        const Cancellation* cancel, const Change& change) -> decltype(change()) {
  RetryLoop loop(env, limits, cancel);
  while (true) {
    auto result = change();
    if (ReasonOf(result.status()) != v1::REASON_SHARDS_MOVING || !loop.Again(result.status())) {
      return result;
    }
  }
}

struct ArrivalProgress {
  size_t shards = 0;   // waited for, in all
  size_t arrived = 0;  // of these
  // What masters say of the others; some may be missing.
  std::vector<v1::MigrationInfo> under_way;
};

struct ArrivalWait {
  // Asks the shard controller for the current configuration.
  std::function<absl::StatusOr<v1::QueryResponse>()> query;
  // Whether this shard is waited for.
  std::function<bool(const v1::MovingShard&)> concerns;
  // Called each time after looking, if it is there; only then masters are asked.
  std::function<void(const ArrivalProgress&)> on_progress;
  absl::Duration timeout = absl::InfiniteDuration();
};

// Blocks until no shard that is waited for is on its way; returns the controller's last answer. A
// controller that is silent is waited for, too. Whatever the outcome, the shards go on by
// themselves.
//   DEADLINE_EXCEEDED   `timeout` is over
//   CANCELLED
//   the controller's definite errors
absl::StatusOr<v1::QueryResponse> AwaitArrival(MetadataClient& metadata, const ArrivalWait& wait,
                                               Cancellation* cancel);

}  // namespace ballast::client
