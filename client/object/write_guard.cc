// SPDX-License-Identifier: Apache-2.0
#include "client/object/write_guard.h"

#include <algorithm>

#include "client/object/all_shards.h"
#include "common/base/status_macros.h"

namespace ballast::client {
absl::StatusOr<uint64_t> RaiseWriteEpoch(MetadataClient& metadata, uint64_t known,
                                         const CallControl& control) {
  uint64_t previous_max = 0;  // the highest epoch that a shard had before
  const auto raise = [&](uint64_t epoch) {
    v1::RaiseWriteEpochRequest request;
    request.set_epoch(epoch);
    return TellAllShards<v1::RaiseWriteEpochResponse>(
        metadata, request, control, [&](const auto& response) {
          previous_max = std::max(previous_max, response.previous_epoch_max());
        });
  };
  RETURN_IF_ERROR(raise(known + 1));
  // A guard may have learned the epoch of any shard, so the new one must exceed them all.
  const uint64_t epoch = std::max(known, previous_max) + 1;
  if (epoch > known + 1) RETURN_IF_ERROR(raise(epoch));
  return epoch;
}

}  // namespace ballast::client
