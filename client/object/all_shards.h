// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/shard_set.h"

// Reads whose responses name the shards that they cover.

namespace ballast::client {

inline absl::Status ExplainOldMaster(const absl::Status& status) {
  return absl::IsUnimplemented(status)
             ? MakeError(v1::REASON_NOT_SUPPORTED_YET, "a master runs an older release")
             : status;
}

inline absl::Status Migrating() {
  return NotReadyError("a shard is migrating", absl::Milliseconds(10));
}

// Whether each shard is in exactly one of the responses.
template <typename Response>
bool CoverEachShardOnce(const std::vector<Response>& responses, uint32_t shard_count) {
  const size_t set_bytes = ShardSet(shard_count).bytes().size();
  std::vector<uint32_t> times(shard_count);
  for (const Response& response : responses) {
    if (response.shards().size() != set_bytes) return false;
    const ShardSet shards(response.shards());
    for (uint32_t shard = 0; shard < shard_count; ++shard)
      times[shard] += shards.Contains(ShardId(shard));
  }
  return std::all_of(times.begin(), times.end(), [](uint32_t count) { return count == 1; });
}

// Asks the groups again while a migration makes them miss or repeat a shard.
template <typename Response, typename Request>
absl::StatusOr<std::vector<Response>> AskAllShards(MetadataClient& metadata, const Request& request,
                                                   const CallControl& control) {
  RetryLoop loop(metadata.environment(), control.limits.value_or(metadata.limits()),
                 control.cancel);
  while (true) {
    ASSIGN_OR_RETURN(const ShardConfig config, metadata.routing().Configuration());
    std::vector<Response> responses;
    for (const GroupMembers& group : config.groups) {
      absl::StatusOr<Response> response = metadata.Ask<Response>(group.group, request, control);
      if (ReasonOf(response.status()) == v1::REASON_UNKNOWN_GROUP) continue;
      RETURN_IF_ERROR(response.status());
      const bool has_all = response->shards().empty();
      if (has_all) responses.clear();
      responses.push_back(*std::move(response));
      if (has_all) return responses;
    }
    if (CoverEachShardOnce(responses, static_cast<uint32_t>(config.owners.size())))
      return responses;
    if (!loop.AgainUnsent(Migrating())) return loop.Explain(Migrating());
    metadata.routing().Refresh(config.version).IgnoreError();
  }
}

}  // namespace ballast::client
