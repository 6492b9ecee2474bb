// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/limits.h"

// Reads whose responses name the shards that they cover.

namespace ballast::client {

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

// The responses of the groups that serve shards, with each shard in exactly one. Asks the groups again while a
// migration makes them miss or repeat a shard.
template <typename Response, typename Request>
absl::StatusOr<std::vector<Response>> AskAllShards(MetadataClient& metadata, const Request& request,
                                                   const CallControl& control) {
  RetryLoop loop(metadata.environment(), control.limits.value_or(metadata.limits()),
                 control.cancel);
  while (true) {
    ASSIGN_OR_RETURN(const ShardConfig config, metadata.routing().Configuration());
    const auto shard_count = static_cast<uint32_t>(config.owners.size());
    std::vector<Response> responses;
    for (const GroupMembers& group : config.groups) {
      absl::StatusOr<Response> response = metadata.Ask<Response>(group.group, request, control);
      if (ReasonOf(response.status()) == v1::REASON_UNKNOWN_GROUP) continue;
      RETURN_IF_ERROR(response.status());
      // A group without shards knows no bucket's rules, and reports defaults instead.
      if (response->shards() == ShardSet(shard_count).bytes()) continue;
      const bool has_all = response->shards().empty();
      if (has_all) responses.clear();
      responses.push_back(*std::move(response));
      if (has_all || CoverEachShardOnce(responses, shard_count)) return responses;
    }
    if (!loop.AgainUnsent(Migrating())) return loop.Explain(Migrating());
    metadata.routing().Refresh(config.version).IgnoreError();
  }
}

// Sends an order to all groups, and again until their responses have named each shard. `on_response` gets all.
template <typename Response, typename Request>
absl::Status TellAllShards(MetadataClient& metadata, const Request& request,
                           const CallControl& control, const auto& on_response) {
  RetryLoop loop(metadata.environment(), control.limits.value_or(metadata.limits()),
                 control.cancel);
  std::set<uint32_t> done;
  while (true) {
    ASSIGN_OR_RETURN(const auto responses, metadata.AskGroups<Response>(request, control));
    for (const auto& [group, response] : responses) {
      done.insert(response.shards().begin(), response.shards().end());
      on_response(response);
    }
    ASSIGN_OR_RETURN(const uint32_t shard_count, metadata.routing().ShardCount());
    if (done.size() == shard_count) return absl::OkStatus();
    if (!loop.AgainUnsent(Migrating())) return loop.Explain(Migrating());
  }
}

// Asks all shards about `buckets`, in batches, and returns a sum for each. `parts(response)` has one element
// for each bucket of the request, and `add(part, sum)` adds it.
template <typename Sum, typename Request, typename Response, typename Parts, typename Add>
absl::StatusOr<std::vector<Sum>> SumByBucket(MetadataClient& metadata,
                                             const std::vector<std::string>& buckets,
                                             const CallControl& control, Parts parts, Add add) {
  std::vector<Sum> sums(buckets.size());
  for (size_t first = 0; first < buckets.size(); first += kUsageBucketsMax) {
    const size_t count = std::min(kUsageBucketsMax, buckets.size() - first);
    Request request;
    for (size_t i = 0; i < count; ++i) request.add_buckets(buckets[first + i]);
    ASSIGN_OR_RETURN(auto responses, AskAllShards<Response>(metadata, request, control));
    for (Response& response : responses) {
      if (static_cast<size_t>(parts(response).size()) != count) {
        return absl::InternalError("a master reported on other buckets");
      }
      size_t next = first;
      for (const Sum& part : parts(response)) add(part, sums[next++]);
    }
  }
  return sums;
}

// The order of versions and of deleted entries.
inline bool IsListedBefore(const v1::ObjectInfo& a, const v1::ObjectInfo& b) {
  return a.key() != b.key() ? a.key() < b.key() : a.generation() > b.generation();
}

template <typename Entry>
struct MergedPage {
  std::vector<Entry> entries;
  bool more = false;
};

// Merges the groups' pages into one of up to `limit` entries. `entries_of(page)` are a page's, sorted by `is_before`.
template <typename Entry, typename Page, typename Entries, typename Before>
MergedPage<Entry> MergePages(std::vector<Page> pages, size_t limit, Entries entries_of,
                             Before is_before) {
  std::vector<Entry> all;
  std::optional<Entry> last;  // beyond it, some group's entries are missing
  for (Page& page : pages) {
    auto& entries = entries_of(page);
    if (page.more() && !entries.empty() &&
        (!last.has_value() || is_before(*entries.rbegin(), *last))) {
      last = *entries.rbegin();
    }
    for (Entry& entry : entries) all.push_back(std::move(entry));
  }
  if (pages.size() > 1) {
    std::sort(all.begin(), all.end(), is_before);
    const auto same = [&](const Entry& a, const Entry& b) { return !is_before(a, b); };
    all.erase(std::unique(all.begin(), all.end(), same), all.end());  // common prefixes
    std::erase_if(all, [&](const Entry& entry) { return last && is_before(*last, entry); });
  }
  const bool more = last.has_value() || all.size() > limit;
  all.resize(std::min(all.size(), limit));
  return {std::move(all), more};
}

}  // namespace ballast::client
