// SPDX-License-Identifier: Apache-2.0
#include "client/object/write_guard.h"

#include <algorithm>
#include <set>

#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

// Raises all shards to `epoch`. Returns the highest epoch that one of them had before.
absl::StatusOr<uint64_t> RaiseAllShards(MetadataClient& metadata, uint64_t epoch,
                                        const CallControl& control) {
  v1::RaiseWriteEpochRequest request;
  request.set_epoch(epoch);
  std::set<uint32_t> raised;
  uint64_t previous_max = 0;
  RetryLoop loop(metadata.environment(), control.limits.value_or(metadata.limits()),
                 control.cancel);
  while (true) {
    const auto responses = metadata.AskGroups<v1::RaiseWriteEpochResponse>(request, control);
    RETURN_IF_ERROR(responses.status());
    for (const auto& [group, response] : *responses) {
      raised.insert(response.shards().begin(), response.shards().end());
      previous_max = std::max(previous_max, response.previous_epoch_max());
    }
    ASSIGN_OR_RETURN(const uint32_t shard_count, metadata.routing().ShardCount());
    if (raised.size() == shard_count) return previous_max;
    const absl::Status migrating = NotReadyError("a shard is migrating", absl::Milliseconds(10));
    if (!loop.AgainUnsent(migrating)) return loop.Explain(migrating);
  }
}

}  // namespace

absl::StatusOr<uint64_t> RaiseWriteEpoch(MetadataClient& metadata, uint64_t known,
                                         const CallControl& control) {
  // A guard may have learned the epoch of any shard, so the new one must exceed them all.
  ASSIGN_OR_RETURN(const uint64_t previous_max, RaiseAllShards(metadata, known + 1, control));
  if (previous_max <= known) return known + 1;
  RETURN_IF_ERROR(RaiseAllShards(metadata, previous_max + 1, control).status());
  return previous_max + 1;
}

}  // namespace ballast::client
