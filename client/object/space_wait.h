// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "client/master/metadata_client.h"

namespace ballast::client {

// Lets one step of a write that found the disks full wait for the space of deleted objects.
//
// Concurrency: one thread. Ownership: `metadata` and `cancel` (may be null) outlive it.
class SpaceWait {
 public:
  static constexpr absl::Duration kTimeout = absl::Seconds(30);

  SpaceWait(MetadataClient& metadata, Cancellation* cancel)
      : metadata_(metadata), cancel_(cancel) {}

  // If `status` reports a full disk, asks every group to reclaim space. Returns true, after a
  // pause, if one of them may be doing so; and once more when none is. False after pauses of
  // RetryLimits::space_wait. Slow calls and delays that a master asks for extend the wait up to `total_if_slow`.
  bool ShouldRetry(const absl::Status& status);

 private:
  MetadataClient& metadata_;
  Cancellation* const cancel_;
  std::optional<SteadyTime> deadline_;
  absl::Duration pauses_left_;
  bool is_last_try_ = false;
};

// NO_SPACE if the disks lack `disk_bytes` even without the deleted objects that give way. A write that
// began nevertheless would end their undo windows, and then fail. OK if the masters cannot tell.
absl::Status CheckFits(MetadataClient& metadata, uint64_t disk_bytes, Cancellation* cancel);

// MetadataClient::Mutate, repeated while a SpaceWait says so.
template <typename Response, typename Request>
absl::StatusOr<Response> MutateWaitingForSpace(MetadataClient& metadata, const Request& request,
                                               const CallControl& control) {
  SpaceWait wait(metadata, control.cancel);
  while (true) {
    absl::StatusOr<Response> response = metadata.Mutate<Response>(request, control);
    if (response.ok() || !wait.ShouldRetry(response.status())) return response;
  }
}

}  // namespace ballast::client
