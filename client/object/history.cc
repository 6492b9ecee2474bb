// SPDX-License-Identifier: Apache-2.0
#include "client/object/history.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/object/all_shards.h"
#include "client/object/write_guard.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

void AddHistory(const v1::GetHistoryResponse::Bucket& part, v1::GetHistoryResponse::Bucket& sum) {
  sum.set_window_ms(part.window_ms());
  sum.set_deleted_entries(sum.deleted_entries() + part.deleted_entries());
  sum.set_deleted_bytes(sum.deleted_bytes() + part.deleted_bytes());
  sum.set_complete_from_unix_ms(
      std::max(sum.complete_from_unix_ms(), part.complete_from_unix_ms()));
  for (const v1::GetHistoryResponse::SnapshotUsage& usage : part.snapshots()) {
    const auto known = absl::c_find_if(*sum.mutable_snapshots(),
                                       [&](const auto& other) { return other.id() == usage.id(); });
    if (known == sum.mutable_snapshots()->end()) {
      *sum.add_snapshots() = usage;
    } else {
      known->set_versions(known->versions() + usage.versions());
      known->set_bytes(known->bytes() + usage.bytes());
    }
  }
}

void AddBacklog(const v1::GetReplicationBacklogResponse::Backlog& part,
                v1::GetReplicationBacklogResponse::Backlog& sum) {
  if (part.keys() > 0 && (sum.keys() == 0 || part.oldest_unix_ms() < sum.oldest_unix_ms())) {
    sum.set_oldest_unix_ms(part.oldest_unix_ms());
  }
  sum.set_target(part.target());
  sum.set_bucket(part.bucket());
  sum.set_shard_count(sum.shard_count() + part.shard_count());
  sum.set_keys(sum.keys() + part.keys());
  sum.set_bytes(sum.bytes() + part.bytes());
  sum.set_failing_keys(sum.failing_keys() + part.failing_keys());
  sum.set_first_copy(sum.first_copy() || part.first_copy());
}

bool IsEntryBefore(const v1::DeletedEntry& a, const v1::DeletedEntry& b) {
  return IsListedBefore(a.object(), b.object());
}

}  // namespace

absl::StatusOr<std::vector<v1::GetHistoryResponse::Bucket>> History::Get(
    const std::vector<std::string>& buckets) {
  return SumByBucket<v1::GetHistoryResponse::Bucket, v1::GetHistoryRequest, v1::GetHistoryResponse>(
      client_.metadata(), buckets, control_,
      [](const auto& response) -> auto& { return response.buckets(); }, AddHistory);
}

absl::StatusOr<v1::ListDeletedResponse> History::ListDeleted(
    const v1::ListDeletedRequest& request) {
  auto pages = AskAllShards<v1::ListDeletedResponse>(client_.metadata(), request, control_);
  RETURN_IF_ERROR(pages.status());
  auto merged = MergePages<v1::DeletedEntry>(
      *std::move(pages), request.limit() == 0 ? kListPageMax : request.limit(),
      [](auto& page) -> auto& { return *page.mutable_entries(); }, IsEntryBefore);
  v1::ListDeletedResponse response;
  response.set_more(merged.more);
  for (v1::DeletedEntry& entry : merged.entries) *response.add_entries() = std::move(entry);
  return response;
}

absl::StatusOr<v1::RestoreDeletedResponse> History::Restore(
    const v1::RestoreDeletedRequest& request, const WriteGuard& guard) {
  return MutateGuarded<v1::RestoreDeletedResponse>(client_.metadata(), guard, request, control_);
}

absl::StatusOr<std::map<uint64_t, TargetBacklog>> History::Backlog(
    const std::vector<uint64_t>& targets) {
  v1::GetReplicationBacklogRequest request;
  request.mutable_targets()->Add(targets.begin(), targets.end());
  const auto responses =
      AskAllShards<v1::GetReplicationBacklogResponse>(client_.metadata(), request, control_);
  RETURN_IF_ERROR(responses.status());
  ASSIGN_OR_RETURN(const uint32_t shard_count, client_.metadata().routing().ShardCount());
  std::map<uint64_t, TargetBacklog> backlogs;
  uint64_t counted_unix_ms = std::numeric_limits<uint64_t>::max();
  for (const v1::GetReplicationBacklogResponse& response : *responses) {
    counted_unix_ms = std::min(counted_unix_ms, response.unix_ms());
    for (const auto& part : response.backlogs()) AddBacklog(part, backlogs[part.target()].sum);
  }
  for (auto& [target, backlog] : backlogs) {
    const auto& sum = backlog.sum;
    if (sum.first_copy() || sum.shard_count() != shard_count) continue;
    const uint64_t end_unix_ms =
        sum.keys() == 0 ? counted_unix_ms : std::min(counted_unix_ms, sum.oldest_unix_ms());
    backlog.complete_unix_ms = std::max<uint64_t>(end_unix_ms, 1) - 1;
  }
  return backlogs;
}

}  // namespace ballast::client
