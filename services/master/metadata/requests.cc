// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/requests.h"

#include <algorithm>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/history/deleted_entries.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

constexpr size_t kAvoidServersMax = 1024;
constexpr size_t kServerIdBytesMax = 64;
constexpr int kRemovePrefixesMax = 64;
constexpr size_t kRemovePrefixBytesMax = 256;
constexpr uint64_t kWriteEpochEnd = uint64_t{1} << 62;

absl::Status CheckIdentity(const v1::RequestId& id, ShardId shard) {
  if (id.session_id() == 0) return InvalidArgument("request.session_id is missing");
  if (id.sequence() == 0) return InvalidArgument("request.sequence is missing");
  if (id.first_incomplete() > id.sequence()) {
    return InvalidArgument("request.first_incomplete is above request.sequence");
  }
  if (ShardOfId(id.session_id()) != shard) {
    return InvalidArgument("request.session_id is a session of another shard");
  }
  return absl::OkStatus();
}

// For a request about one key.
template <typename Request>
absl::Status CheckKeyAndIdentity(const Request& request, uint32_t shard_count) {
  RETURN_IF_ERROR(ValidateKey(request.key()));
  return CheckIdentity(request.request(), ShardOfKey(request.key(), shard_count));
}

absl::Status CheckMetadata(const google::protobuf::RepeatedPtrField<v1::UserMetadata>& metadata) {
  size_t bytes = 0;
  std::set<absl::string_view> names;
  for (const v1::UserMetadata& entry : metadata) {
    bytes += entry.name().size() + entry.value().size();
    if (bytes > kUserMetadataBytesMax) return InvalidArgument("metadata is over 8 KiB");
    if (entry.name().empty()) return InvalidArgument("metadata: a name is empty");
    if (!names.insert(entry.name()).second) {
      return InvalidArgument("metadata: a name comes twice");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckPlacement(uint32_t chunk_count, uint32_t chunk_bytes,
                            const google::protobuf::RepeatedPtrField<std::string>& avoid) {
  if (chunk_count > kAllocateChunksMax) return InvalidArgument("chunk_count is over 256");
  if (chunk_bytes > kChunkBytesMax) return InvalidArgument("chunk_bytes is over 64 MiB");
  if (chunk_count > 0 && chunk_bytes == 0) return InvalidArgument("chunk_bytes is missing");
  if (static_cast<size_t>(avoid.size()) > kAvoidServersMax) {
    return InvalidArgument("avoid_server_ids names too many servers");
  }
  for (const std::string& id : avoid) {
    if (id.size() > kServerIdBytesMax) return InvalidArgument("avoid_server_ids: not a server id");
  }
  return absl::OkStatus();
}

template <typename Request>
absl::Status CheckPreferred(const Request& request) {
  const auto is_too_long = [](const v1::PreferredServers& one) {
    return static_cast<uint32_t>(one.server_indexes_size()) > kFragmentsMax;
  };
  return static_cast<uint32_t>(request.preferred_size()) > request.chunk_count() ||
                 std::ranges::any_of(request.preferred(), is_too_long)
             ? InvalidArgument("preferred: at most one for each chunk, with at most 12 servers")
             : absl::OkStatus();
}

absl::Status CheckLimit(uint32_t limit) {
  return limit > kListPageMax ? InvalidArgument("limit is over 1000") : absl::OkStatus();
}

absl::Status CheckWithinBucket(absl::string_view prefix, absl::string_view start_after) {
  if (absl::StrContains(start_after, '\0') || absl::StrContains(prefix, '\0')) {
    return InvalidArgument("prefix and start_after must not contain NUL");
  }
  return CheckBucketName(BucketOfKey(prefix)).ok()
             ? absl::OkStatus()
             : InvalidArgument("prefix must begin with a bucket and a slash");
}

absl::Status CheckDraft(uint64_t draft_id) {
  return draft_id == 0 ? InvalidArgument("draft_id is missing") : absl::OkStatus();
}

template <typename Request>
absl::Status CheckDraftAndIdentity(const Request& request) {
  RETURN_IF_ERROR(CheckDraft(request.draft_id()));
  return CheckIdentity(request.request(), ShardOfId(request.draft_id()));
}

absl::Status CheckFragments(const v1::SealedChunk& chunk) {
  RETURN_IF_ERROR(ValidateStripe(chunk.stripe()));
  uint64_t next = chunk.stripe().fragments(0).handle();
  for (const v1::Stripe::Fragment& fragment : chunk.stripe().fragments()) {
    if (fragment.handle() != next++ || fragment.replicas_size() != 1 ||
        ShardOfId(fragment.handle()) != ShardOfId(chunk.handle())) {
      return InvalidArgument("chunks.stripe: handles and servers must be those of the placement");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckOperation(const v1::BatchRequest::Operation& one, uint32_t shard_count,
                            const v1::Settings& settings) {
  using Operation = v1::BatchRequest::Operation;
  switch (one.op_case()) {
    case Operation::kPutInline:
      return Check(one.put_inline(), shard_count, settings);
    case Operation::kDeleteObject:
      return Check(one.delete_object(), shard_count);
    case Operation::kGetObject:
      return Check(one.get_object());
    case Operation::kStatObject:
      return Check(one.stat_object());
    case Operation::kBeginWrite:
      return Check(one.begin_write(), shard_count);
    case Operation::kSealChunks:
      return Check(one.seal_chunks());
    case Operation::kCommitObject:
      return Check(one.commit_object(), shard_count);
    case Operation::kSetReplication:
      return Check(one.set_replication(), shard_count);
    case Operation::OP_NOT_SET:
      break;
  }
  return InvalidArgument("no operation");
}

// Of one placement in an answer: a handle with its frame, and one server of its chain.
constexpr size_t kHandleBytesMax = 16;
constexpr size_t kLocationBytesMax = 352;

struct BegunChunks {
  size_t all = 0;
  size_t placed = 0;
  size_t striped = 0;  // may get a stripe as well
};
BegunChunks CountBegun(const v1::BatchRequest& request) {
  BegunChunks chunks;
  for (const v1::BatchRequest::Operation& one : request.operations()) {
    if (!one.has_begin_write()) continue;
    chunks.all += one.begin_write().chunk_count();
    chunks.placed += one.begin_write().no_placement() ? 0 : one.begin_write().chunk_count();
    if (one.begin_write().with_stripes()) chunks.striped += one.begin_write().chunk_count();
  }
  return chunks;
}

}  // namespace

v1::Settings DefaultSettings() {
  v1::Settings settings;
  settings.set_default_replicas(kReplicasDefault);
  settings.set_min_replicas(kMinReplicasDefault);
  settings.set_inline_bytes(kInlineBytesDefault);
  settings.set_heartbeat_interval_ms(5000);
  settings.set_draft_expiry_ms(3'600'000);
  settings.set_grace_ms(600'000);
  settings.set_session_idle_ms(3'600'000);
  settings.set_repair_server_mbps(kRepairServerMbpsDefault);
  settings.set_rebalance_server_mbps(kRebalanceServerMbpsDefault);
  settings.set_rebalance_auto(1);
  settings.set_scrub_days(kScrubDaysDefault);
  return settings;
}

absl::Status Check(const v1::OpenSessionsRequest& request, uint32_t shard_count) {
  if (request.shards().empty() || static_cast<size_t>(request.shards_size()) > kOpenSessionsMax) {
    return InvalidArgument("shards: 1 to 1024 are needed");
  }
  std::set<uint32_t> seen;
  for (uint32_t shard : request.shards()) {
    if (shard >= shard_count) {
      return InvalidArgument(absl::StrCat("shards: there is no shard ", shard));
    }
    if (!seen.insert(shard).second) return InvalidArgument("shards: one comes twice");
  }
  return absl::OkStatus();
}

absl::Status Check(const v1::CloseSessionsRequest& request) {
  return static_cast<size_t>(request.session_ids_size()) > kOpenSessionsMax
             ? InvalidArgument("session_ids: more than 1024")
             : absl::OkStatus();
}

absl::Status Check(const v1::BatchRequest& request, uint32_t shard_count,
                   const v1::Settings& settings) {
  if (request.operations().empty() ||
      static_cast<size_t>(request.operations_size()) > kBatchOperationsMax) {
    return InvalidArgument("operations: 1 to 1024 are needed");
  }
  if (request.ByteSizeLong() > kLogEntryBytesMax)
    return InvalidArgument("operations are over 1 MiB");
  for (int i = 0; i < request.operations_size(); ++i) {
    const v1::BatchRequest::Operation& one = request.operations(i);
    if (absl::Status status = CheckOperation(one, shard_count, settings); !status.ok()) {
      return InvalidArgument(absl::StrCat("operations[", i, "]: ", status.message()));
    }
  }
  const BegunChunks begun = CountBegun(request);
  if (begun.all > kBatchHandlesMax ||
      begun.placed + begun.striped * kStripePlacementWeight > kBatchPlacementsMax) {
    return InvalidArgument(absl::StrCat("operations: begin_write may ask for ", kBatchHandlesMax,
                                        " chunks in all, ", kBatchPlacementsMax,
                                        " of them with placement"));
  }
  return absl::OkStatus();
}

size_t BegunBytesMax(const v1::BatchRequest& request) {
  const BegunChunks begun = CountBegun(request);
  return begun.all * kHandleBytesMax +
         (begun.placed + begun.striped * kStripePlacementWeight) * kReplicasMax * kLocationBytesMax;
}

absl::Status Check(const v1::StatObjectRequest& request) { return ValidateKey(request.key()); }

absl::Status Check(const v1::GetObjectRequest& request) { return ValidateKey(request.key()); }

absl::Status Check(const v1::GetChunksRequest& request) {
  RETURN_IF_ERROR(ValidateKey(request.key()));
  if (request.generation() == 0) return InvalidArgument("generation is missing");
  if (request.count() == 0 || request.count() > kChunkPageMax) {
    return InvalidArgument("count is not 1..1024");
  }
  return absl::OkStatus();
}

template <typename Request>
static absl::Status CheckListing(const Request& request) {
  RETURN_IF_ERROR(ValidatePrefix(request.prefix()));
  if (request.start_after().size() > kKeyBytesMax) {
    return InvalidArgument("start_after is over 1152 bytes");
  }
  if (!IsValidUtf8(request.delimiter())) {
    return InvalidArgument("delimiter is not valid UTF-8");
  }
  return CheckLimit(request.limit());
}

absl::Status Check(const v1::ListObjectsRequest& request) {
  if (request.has_as_of())
    RETURN_IF_ERROR(CheckWithinBucket(request.prefix(), request.start_after()));
  return CheckListing(request);
}

absl::Status Check(const v1::ListDeletedRequest& request) {
  RETURN_IF_ERROR(ValidatePrefix(request.prefix()));
  if (absl::StrContains(request.start_after(), '\0') || absl::StrContains(request.prefix(), '\0'))
    return InvalidArgument("prefix and start_after must not contain NUL");
  if (request.start_after().size() > kKeyBytesMax)
    return InvalidArgument("start_after is over 1152 bytes");
  return CheckLimit(request.limit());
}

absl::Status Check(const v1::RestoreDeletedRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckLock(request.new_version().lock()));
  RETURN_IF_ERROR(ValidateKey(request.key()));
  if (request.generation() == 0) return InvalidArgument("generation is missing");
  return CheckIdentity(request.request(), ShardOfKey(request.key(), shard_count));
}

absl::Status Check(const v1::GetHistoryRequest& request) {
  if (static_cast<size_t>(request.buckets_size()) > kUsageBucketsMax)
    return InvalidArgument("buckets: more than 100");
  for (const std::string& bucket : request.buckets()) {
    RETURN_IF_ERROR(CheckBucketName(UndoOwner::Parse(bucket).bucket));
  }
  return absl::OkStatus();
}

absl::Status Check(const v1::ListVersionsRequest& request) {
  if (absl::StrContains(request.start_after(), '\0') || absl::StrContains(request.prefix(), '\0')) {
    return InvalidArgument("prefix and start_after must not contain NUL");
  }
  return CheckListing(request);
}

absl::Status Check(const v1::SetObjectLockRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(ValidateKey(request.key()));
  RETURN_IF_ERROR(CheckLock(request.lock()));
  return CheckIdentity(request.request(), ShardOfKey(request.key(), shard_count));
}

absl::Status Check(const v1::GetUsageRequest& request) {
  if (request.buckets().empty() || static_cast<size_t>(request.buckets_size()) > kUsageBucketsMax) {
    return InvalidArgument("buckets: 1 to 100 are needed");
  }
  for (const std::string& bucket : request.buckets()) {
    if (bucket + "/" != kReservedPrefix) RETURN_IF_ERROR(CheckBucketName(bucket));
  }
  return absl::OkStatus();
}

absl::Status Check(const v1::PutInlineRequest& request, uint32_t shard_count,
                   const v1::Settings& settings) {
  RETURN_IF_ERROR(CheckLock(request.new_version().lock()));
  RETURN_IF_ERROR(CheckKeyAndIdentity(request, shard_count));
  RETURN_IF_ERROR(CheckMetadata(request.metadata()));
  const size_t bytes_max = InlineLimitOf(request.key(), settings.inline_bytes());
  if (request.value().size() > bytes_max) {
    return InvalidArgument(absl::StrCat("value is over ", bytes_max,
                                        " bytes (setting inline_bytes): write it as chunks"));
  }
  if (ComputeCrc32c(request.value()).value != request.crc32c()) {
    return InvalidArgument("crc32c does not fit the value");
  }
  return absl::OkStatus();
}

absl::Status Check(const v1::DeleteObjectRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckLock(request.new_version().lock()));
  if (request.new_version().kept_marker_id().size() > kKeptIdValueBytesMax)
    return InvalidArgument("new_version.kept_marker_id is too long");
  RETURN_IF_ERROR(CheckMetadata(request.expiry().metadata()));
  if (request.expiry().newer_noncurrent_min() > kNewerNoncurrentMax) {
    return InvalidArgument("expiry.newer_noncurrent_min is over 100");
  }
  return CheckKeyAndIdentity(request, shard_count);
}

absl::Status Check(const v1::BeginWriteRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckKeyAndIdentity(request, shard_count));
  if (request.wanted_replicas() > kReplicasMax) return InvalidArgument("wanted_replicas is over 5");
  const uint32_t placed = request.no_placement() ? 0 : request.chunk_count();
  if (request.chunk_count() > kAllocateChunksMax) return InvalidArgument("chunk_count is over 256");
  RETURN_IF_ERROR(CheckPreferred(request));
  return CheckPlacement(placed, request.chunk_bytes(), request.avoid_server_ids());
}

absl::Status Check(const v1::AllocateChunksRequest& request) {
  RETURN_IF_ERROR(CheckDraftAndIdentity(request));
  if (request.remembered_server_ids_size() > request.avoid_server_ids_size()) {
    return InvalidArgument("remembered_server_ids must be among avoid_server_ids");
  }
  RETURN_IF_ERROR(CheckPreferred(request));
  return CheckPlacement(request.chunk_count(), request.chunk_bytes(), request.avoid_server_ids());
}

absl::Status Check(const v1::SealChunksRequest& request) {
  RETURN_IF_ERROR(CheckDraftAndIdentity(request));
  if (request.has_binding()) RETURN_IF_ERROR(ValidateKey(request.binding().key()));
  if (request.binding().wanted_replicas() > kReplicasMax) {
    return InvalidArgument("binding.wanted_replicas is over 5");
  }
  if ((request.chunks().empty() && !request.has_binding()) ||
      static_cast<size_t>(request.chunks_size()) > kSealChunksMax) {
    return InvalidArgument("chunks: 1 to 256 are needed");
  }
  for (const v1::SealedChunk& chunk : request.chunks()) {
    if (static_cast<size_t>(chunk.server_indexes_size()) > kReplicasMax) {
      return InvalidArgument("chunks.server_indexes must be up to 5 different servers");
    }
    if (chunk.has_content() && chunk.content().length_bytes() == 0) {
      return InvalidArgument("chunks.content.length_bytes is 0");
    }
    if (chunk.has_stripe()) RETURN_IF_ERROR(CheckFragments(chunk));
  }
  return absl::OkStatus();
}

absl::Status Check(const v1::CommitObjectRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckLock(request.new_version().lock()));
  RETURN_IF_ERROR(ValidateKey(request.key()));
  RETURN_IF_ERROR(CheckDraft(request.draft_id()));
  const ShardId shard = ShardOfKey(request.key(), shard_count);
  if (ShardOfId(request.draft_id()) != shard) return InvalidArgument("draft_id is not of this key");
  if (!request.part_digests().empty() &&
      request.part_digests().size() != request.part_ids().size() * kPartDigestBytes) {
    return InvalidArgument("part_digests must have 16 bytes for each of part_ids");
  }
  RETURN_IF_ERROR(CheckIdentity(request.request(), shard));
  return CheckMetadata(request.metadata());
}

absl::Status Check(const v1::AbortWriteRequest& request) { return CheckDraftAndIdentity(request); }

absl::Status Check(const v1::BeginUploadRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckKeyAndIdentity(request, shard_count));
  if (request.wanted_replicas() > kReplicasMax) return InvalidArgument("wanted_replicas is over 5");
  if (request.keep_ms() > kUploadKeepMsMax) return InvalidArgument("keep_ms is over 30 days");
  return CheckMetadata(request.metadata());
}

absl::Status Check(const v1::FinishPartRequest& request) {
  RETURN_IF_ERROR(CheckDraftAndIdentity(request));
  return CheckMetadata(request.metadata());
}

absl::Status Check(const v1::ListPartsRequest& request) {
  RETURN_IF_ERROR(ValidateKey(request.key()));
  if (request.after_number() > kUploadPartsMax)
    return InvalidArgument("after_number is over 10000");
  return CheckLimit(request.limit());
}

absl::Status Check(const v1::ListUploadsRequest& request) {
  RETURN_IF_ERROR(ValidatePrefix(request.prefix()));
  return CheckLimit(request.limit());
}

absl::Status Check(const v1::UpdateMetadataRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckKeyAndIdentity(request, shard_count));
  if (request.remove_prefixes_size() > kRemovePrefixesMax) {
    return InvalidArgument("remove_prefixes has more than 64 entries");
  }
  for (const std::string& prefix : request.remove_prefixes()) {
    if (prefix.size() > kRemovePrefixBytesMax) {
      return InvalidArgument("remove_prefixes: an entry is over 256 bytes");
    }
  }
  return CheckMetadata(request.metadata());
}

absl::Status Check(const v1::RaiseWriteEpochRequest& request) {
  return request.epoch() < kWriteEpochEnd ? absl::OkStatus()
                                          : InvalidArgument("epoch must be below 2^62");
}

absl::Status Check(const v1::SetReplicationRequest& request, uint32_t shard_count) {
  RETURN_IF_ERROR(CheckKeyAndIdentity(request, shard_count));
  if (request.follow_default()) {
    return request.wanted_replicas() == 0
               ? absl::OkStatus()
               : InvalidArgument("give wanted_replicas or follow_default, not both");
  }
  if (request.wanted_replicas() == 0 || request.wanted_replicas() > kReplicasMax) {
    return InvalidArgument("wanted_replicas is not 1..5");
  }
  return absl::OkStatus();
}

void FillInfo(const ObjectRecord& object, v1::ObjectInfo& info) {
  info.set_key(std::string(object.key()));
  info.set_generation(object.generation().value());
  info.set_size_bytes(object.size_bytes());
  info.set_crc32c(object.crc32c().value);
  info.set_wanted_replicas(object.wanted_replicas());
  info.set_follows_default_replicas(object.replica_source() ==
                                    v1::master_log::REPLICA_SOURCE_DEFAULT);
  info.set_explicit_replicas(object.replica_source() == v1::master_log::REPLICA_SOURCE_EXPLICIT);
  info.set_chunk_count(static_cast<uint32_t>(object.chunk_count()));
  info.set_is_inline(object.is_inline());
  info.set_modified_unix_ms(object.modified_unix_ms());
  ToProtos(object.metadata(), *info.mutable_metadata());
  FillVersionInfo(object, info);
}

void FillInfo(const MasterMachine::ChunkView& chunk, v1::ChunkInfo& info) {
  info.set_handle(chunk.handle.value());
  info.set_position(chunk.position);
  info.set_length_bytes(chunk.content ? chunk.content->length_bytes : chunk.record->length_bytes());
  info.set_crc32c((chunk.content ? chunk.content->crc32c : chunk.record->crc32c()).value);
  info.set_offset_bytes(chunk.offset_bytes);
}

}  // namespace ballast::master
