// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "client/public/operations.h"
#include "common/types/error.h"

// Orders a write against a change to other objects that permit it, such as the deletion of its
// bucket.
//
// A writer notes the highest write epoch that it has seen *before* it reads the bucket's record.
// A shard with a higher epoch refuses the write, and the writer reads the record again. So after
// RaiseWriteEpoch, no write can succeed on a record that was read before that call.
//
// DeleteBucket marks the record as closing, raises the epoch, checks that the bucket is empty, and
// marks the record as deleted if it is unchanged. A writer that finds the first mark clears it, so
// an endpoint that crashes blocks nobody. A change of lifecycle rules raises the epoch too.

namespace ballast::client {

// Makes every guarded write check again unless its guard began after this call did. `known` is the
// highest epoch that the caller has seen. Returns the new epoch.
absl::StatusOr<uint64_t> RaiseWriteEpoch(MetadataClient& metadata, uint64_t known,
                                         const CallControl& control);

// Returns attempt(epoch), repeated while the epoch is stale. The epoch is absent if `guard` is empty.
template <typename Attempt>
auto WithWriteGuard(const WriteGuard& guard, Attempt attempt) -> decltype(attempt(std::nullopt)) {
  constexpr int kAttemptsMax = 50;
  if (!guard) return attempt(std::nullopt);
  uint64_t epoch_min = 0;
  for (int attempts = 1;; ++attempts) {
    const absl::StatusOr<uint64_t> epoch = guard(epoch_min);
    if (!epoch.ok()) return epoch.status();
    auto result = attempt(*epoch);
    if (ReasonOf(result.status()) != v1::REASON_STALE_WRITE_EPOCH || attempts == kAttemptsMax) {
      return result;
    }
    epoch_min = DetailOf(result.status())->write_epoch();
  }
}

template <typename Request>
void SetWriteEpoch(std::optional<uint64_t> epoch, Request& request) {
  if (!epoch.has_value()) return;
  if constexpr (requires { request.precondition(); }) {
    request.mutable_precondition()->set_write_epoch(*epoch);
  } else {
    request.set_write_epoch(*epoch);
  }
}

// MetadataClient::Mutate under a guard, which may be empty.
template <typename Response, typename Request>
absl::StatusOr<Response> MutateGuarded(MetadataClient& metadata, const WriteGuard& guard,
                                       Request request, const CallControl& control) {
  return WithWriteGuard(guard, [&](std::optional<uint64_t> epoch) {
    SetWriteEpoch(epoch, request);
    return metadata.Mutate<Response>(request, control);
  });
}

}  // namespace ballast::client
