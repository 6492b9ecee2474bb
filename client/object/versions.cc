// SPDX-License-Identifier: Apache-2.0
#include "client/object/versions.h"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/object/all_shards.h"
#include "client/object/forks.h"
#include "client/object/object_writer.h"
#include "client/object/write_guard.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

void AddUsage(const v1::BucketUsage& part, v1::BucketUsage& sum) {
  sum.set_objects(sum.objects() + part.objects());
  sum.set_object_bytes(sum.object_bytes() + part.object_bytes());
  sum.set_noncurrent_versions(sum.noncurrent_versions() + part.noncurrent_versions());
  sum.set_noncurrent_bytes(sum.noncurrent_bytes() + part.noncurrent_bytes());
  sum.set_delete_markers(sum.delete_markers() + part.delete_markers());
  sum.set_uploads(sum.uploads() + part.uploads());
  sum.set_upload_bytes(sum.upload_bytes() + part.upload_bytes());
  sum.mutable_class_bytes()->Resize(std::max(sum.class_bytes_size(), part.class_bytes_size()), 0);
  for (int i = 0; i < part.class_bytes_size(); ++i) {
    sum.set_class_bytes(i, sum.class_bytes(i) + part.class_bytes(i));
  }
}

v1::DeleteObjectRequest ToRequest(const Deletion& deletion) {
  v1::DeleteObjectRequest request;
  request.set_key(deletion.key);
  AddPrecondition(deletion, request);
  request.set_bypass_governance(deletion.bypass_governance);
  request.set_mark_missing(deletion.mark_missing);
  request.set_no_grace(deletion.no_grace);
  if (deletion.expiry.has_value()) *request.mutable_expiry() = *deletion.expiry;
  return request;
}

}  // namespace

std::optional<uint64_t> DeleteMarkerOf(const absl::Status& status) {
  const std::optional<v1::ErrorDetail> detail = DetailOf(status);
  if (!detail.has_value() || !detail->has_delete_marker_id()) return std::nullopt;
  return detail->delete_marker_id();
}

absl::StatusOr<v1::ObjectInfo> Versions::Stat(const std::string& key,
                                              std::optional<uint64_t> version_id,
                                              const std::optional<v1::AsOf>& as_of) {
  ASSIGN_OR_RETURN(auto response, client_.metadata().StatVersion(key, version_id, control_, as_of));
  return std::move(*response.mutable_object());
}

absl::StatusOr<std::string> Versions::PartDigest(const v1::ObjectInfo& object,
                                                 uint32_t part_index) {
  v1::StatObjectRequest request;
  request.set_key(object.key());
  request.set_version_id(object.version_id());
  request.set_part_index(part_index);
  const auto response = client_.metadata().Ask<v1::StatObjectResponse>(request, control_);
  if (absl::IsNotFound(response.status())) return "";
  RETURN_IF_ERROR(response.status());
  return response->object().generation() == object.generation() ? response->part_digest() : "";
}

absl::StatusOr<ListResult> Versions::List(const ListOptions& options,
                                          std::optional<uint64_t> after_version_id) {
  ListOptions list = options;
  list.cancel = control_.cancel;
  auto page = ListEntries(client_.metadata(), list, after_version_id, own_entries_);
  if (!IsInherited(page.status())) return page;
  return ListFork(client_.metadata(), DetailOf(page.status())->fork(), list, /*versions=*/true,
                  after_version_id);
}

absl::StatusOr<ListResult> ListEntries(MetadataClient& metadata, const ListOptions& options,
                                       std::optional<uint64_t> after_version_id, bool own_entries) {
  if (options.as_of.has_value())
    return InvalidArgument("a list of versions cannot be as of an earlier moment");
  const size_t limit = std::clamp<size_t>(options.limit, 1, kListPageMax);
  v1::ListVersionsRequest request;
  request.set_prefix(options.prefix);
  request.set_start_after(options.start_after);
  request.set_delimiter(options.delimiter);
  request.set_limit(static_cast<uint32_t>(limit));
  if (after_version_id.has_value()) request.set_after_version_id(*after_version_id);
  request.set_own_entries(own_entries);
  auto pages = AskAllShards<v1::ListVersionsResponse>(metadata, request, {options.cancel, {}});
  RETURN_IF_ERROR(pages.status());
  auto merged = MergePages<v1::ObjectInfo>(
      *std::move(pages), limit, [](auto& page) -> auto& { return *page.mutable_objects(); },
      IsListedBefore);
  return ListResult{.objects = std::move(merged.entries), .more = merged.more};
}

absl::Status Versions::ForEachPage(
    const std::string& prefix,
    absl::FunctionRef<absl::Status(std::vector<v1::ObjectInfo>&)> visit) {
  ListOptions options;
  options.prefix = prefix;
  options.cancel = control_.cancel;
  std::optional<uint64_t> after;
  while (true) {
    ASSIGN_OR_RETURN(ListResult page, List(options, after));
    if (page.objects.empty()) return absl::OkStatus();
    options.start_after = page.objects.back().key();
    after = page.objects.back().generation();
    RETURN_IF_ERROR(visit(page.objects));
    if (!page.more) return absl::OkStatus();
  }
}

absl::StatusOr<v1::DeleteObjectResponse> Versions::Delete(const Deletion& deletion,
                                                          const WriteGuard& guard) {
  return MutateGuarded<v1::DeleteObjectResponse>(client_.metadata(), guard, ToRequest(deletion),
                                                 control_);
}

std::vector<absl::StatusOr<v1::DeleteObjectResponse>> Versions::DeleteAll(
    const std::vector<Deletion>& deletions, const WriteGuard& guard) {
  std::vector<absl::StatusOr<v1::DeleteObjectResponse>> results(deletions.size());
  std::vector<size_t> open(deletions.size());
  for (size_t i = 0; i < open.size(); ++i) open[i] = i;
  const auto attempt = [&](std::optional<uint64_t> epoch) -> absl::StatusOr<bool> {
    std::vector<v1::BatchRequest::Operation> batch(open.size());
    for (size_t i = 0; i < open.size(); ++i) {
      *batch[i].mutable_delete_object() = ToRequest(deletions[open[i]]);
      SetWriteEpoch(epoch, *batch[i].mutable_delete_object());
    }
    const auto outcomes = client_.metadata().Batch(std::move(batch), control_);
    const std::vector<size_t> sent = std::exchange(open, {});
    absl::Status stale;
    for (size_t i = 0; i < sent.size(); ++i) {
      if (outcomes[i].ok()) {
        results[sent[i]] = outcomes[i]->delete_object();
      } else if (ReasonOf(outcomes[i].status()) == v1::REASON_STALE_WRITE_EPOCH) {
        stale = outcomes[i].status();
        open.push_back(sent[i]);
      } else {
        results[sent[i]] = outcomes[i].status();
      }
    }
    RETURN_IF_ERROR(stale);
    return true;
  };
  if (open.empty()) return results;
  const absl::Status status = WithWriteGuard(guard, attempt).status();
  for (const size_t index : open) results[index] = status;
  return results;
}

absl::StatusOr<uint64_t> Versions::SetLock(const std::string& key,
                                           std::optional<uint64_t> version_id,
                                           const v1::ObjectLock& lock, bool bypass_governance) {
  v1::SetObjectLockRequest request;
  request.set_key(key);
  if (version_id.has_value()) request.set_version_id(*version_id);
  *request.mutable_lock() = lock;
  request.set_bypass_governance(bypass_governance);
  const auto response = ChangeInPlace<v1::SetObjectLockResponse>(client_, request, control_.cancel);
  RETURN_IF_ERROR(response.status());
  return response->version_id();
}

absl::Status Versions::SetRules(const v1::SetBucketRulesRequest& request) {
  return TellAllShards<v1::SetBucketRulesResponse>(client_.metadata(), request, control_,
                                                   [](const auto&) {});
}

absl::StatusOr<std::vector<v1::BucketUsage>> Versions::Usage(
    const std::vector<std::string>& buckets) {
  return SumByBucket<v1::BucketUsage, v1::GetUsageRequest, v1::GetUsageResponse>(
      client_.metadata(), buckets, control_,
      [](const auto& response) -> auto& { return response.usage(); }, AddUsage);
}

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
