// SPDX-License-Identifier: Apache-2.0
#include "client/object/uploads.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <utility>

#include "client/object/all_shards.h"
#include "client/object/draft_writer.h"
#include "client/object/space_wait.h"
#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

// The order of uploads.
bool IsUploadBefore(const v1::UploadInfo& a, const v1::UploadInfo& b) {
  return a.key() != b.key() ? a.key() < b.key() : a.upload_id() < b.upload_id();
}

// Asks the groups again while a migration makes them miss a shard.
absl::StatusOr<std::map<GroupId, v1::ListUploadsResponse>> AskForAllUploads(
    MetadataClient& metadata, const v1::ListUploadsRequest& request, Cancellation* cancel) {
  // A group that names all shards saves the two queries of the controller that finding all groups takes.
  ASSIGN_OR_RETURN(const ShardConfig config, metadata.routing().Configuration());
  if (config.groups.size() == 1) {
    const GroupId group = config.groups[0].group;
    auto sole = metadata.Ask<v1::ListUploadsResponse>(group, request, CallControl{cancel, {}});
    if (ReasonOf(sole.status()) != v1::REASON_UNKNOWN_GROUP) RETURN_IF_ERROR(sole.status());
    if (sole.ok() &&
        CoverEachShardOnce(std::vector{*sole}, static_cast<uint32_t>(config.owners.size())))
      return std::map<GroupId, v1::ListUploadsResponse>{{group, *std::move(sole)}};
  }
  RetryLoop loop(metadata.environment(), metadata.limits(), cancel);
  while (true) {
    ASSIGN_OR_RETURN(auto answers,
                     metadata.AskGroups<v1::ListUploadsResponse>(request, CallControl{cancel, {}}));
    ASSIGN_OR_RETURN(const uint32_t shard_count, metadata.routing().ShardCount());
    std::vector<v1::ListUploadsResponse> coverage;
    for (const auto& [group, answer] : answers) {
      if (answer.shards().empty()) return answers;
      coverage.emplace_back().set_shards(answer.shards());
    }
    if (CoverEachShardOnce(coverage, shard_count)) return answers;
    if (!loop.AgainUnsent(Migrating())) return loop.Explain(Migrating());
  }
}

}  // namespace

absl::StatusOr<uint64_t> Uploads::Begin(const std::string& key, const UploadOptions& upload) {
  v1::BeginUploadRequest request;
  request.set_key(key);
  request.set_wanted_replicas(upload.replicas);
  request.set_keep_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(upload.keep)));
  AddMetadata(upload.metadata, request);
  const auto attempt = [&](std::optional<uint64_t> epoch) {
    SetWriteEpoch(epoch, request);
    return MutateWaitingForSpace<v1::BeginUploadResponse>(metadata_, request, {upload.cancel, {}});
  };
  ASSIGN_OR_RETURN(const auto response, WithWriteGuard(upload.guard, attempt));
  return response.upload_id();
}

absl::StatusOr<v1::PartInfo> Uploads::PutPart(const std::string& key, uint64_t upload_id,
                                              uint32_t number, Source& source,
                                              const PutOptions& put) {
  if (put.progress != nullptr) {
    put.progress->bytes_total = source.size_bytes().value_or(0);
  }
  DraftWriter writer(metadata_, transport_, health_, options_, key, source, "", put,
                     {.upload_id = upload_id, .number = number});
  ASSIGN_OR_RETURN(const PutResult result, writer.Run());
  v1::PartInfo part;
  part.set_part_id(writer.draft_id());
  part.set_part_number(number);
  part.set_size_bytes(result.size_bytes);
  part.set_crc32c(result.crc32c.value);
  return part;
}

absl::StatusOr<v1::CommitObjectResponse> Uploads::Complete(const std::string& key,
                                                           uint64_t upload_id,
                                                           const std::vector<uint64_t>& part_ids,
                                                           const PutOptions& put,
                                                           const std::string& part_digests) {
  v1::CommitObjectRequest request;
  request.set_key(key);
  request.set_draft_id(upload_id);
  request.mutable_part_ids()->Assign(part_ids.begin(), part_ids.end());
  request.set_part_digests(part_digests);
  AddPrecondition(put, request);
  AddMetadata(put.metadata, request);
  return MutateGuarded<v1::CommitObjectResponse>(metadata_, put.guard, std::move(request),
                                                 CallControl{put.cancel, {}});
}

absl::Status Uploads::Abort(uint64_t upload_id, Cancellation* cancel) {
  v1::AbortWriteRequest request;
  request.set_draft_id(upload_id);
  return metadata_.Mutate<v1::AbortWriteResponse>(std::move(request), CallControl{cancel, {}})
      .status();
}

absl::StatusOr<v1::ListPartsResponse> Uploads::ListParts(const std::string& key, uint64_t upload_id,
                                                         uint32_t after_number, size_t limit,
                                                         Cancellation* cancel) {
  v1::ListPartsRequest request;
  request.set_key(key);
  request.set_upload_id(upload_id);
  request.set_after_number(after_number);
  request.set_limit(static_cast<uint32_t>(limit));
  return metadata_.Ask<v1::ListPartsResponse>(request, CallControl{cancel, {}});
}

absl::StatusOr<UploadPage> Uploads::List(const std::string& prefix, const std::string& after_key,
                                         uint64_t after_upload_id, size_t limit,
                                         Cancellation* cancel) {
  v1::ListUploadsRequest request;
  request.set_prefix(prefix);
  request.set_after_key(after_key);
  request.set_after_upload_id(after_upload_id);
  request.set_limit(static_cast<uint32_t>(limit));
  ASSIGN_OR_RETURN(const auto answers, AskForAllUploads(metadata_, request, cancel));
  // Both groups of a shard on its way may have told of an upload.
  auto merged = MergePages<v1::UploadInfo>(
      std::ranges::to<std::vector>(std::views::values(answers)), limit,
      [](auto& page) -> auto& { return *page.mutable_uploads(); }, IsUploadBefore);
  return UploadPage{.uploads = std::move(merged.entries), .more = merged.more};
}

}  // namespace ballast::client
