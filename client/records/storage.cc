// SPDX-License-Identifier: Apache-2.0
#include "client/records/storage.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/master/metadata_client.h"
#include "client/object/object_writer.h"
#include "client/object/space_wait.h"
#include "client/public/sink.h"
#include "client/public/source.h"
#include "client/records/envelope.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/inline_records.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kReplicaPollInterval = absl::Milliseconds(100);
constexpr int kReplicaPollsMax = 20;

// A new leader needs a moment to learn of replicas. After one wait in vain, the process does not wait again, so
// that lost records do not slow down listings.
absl::StatusOr<v1::GetObjectResponse> LocateRecord(Client& client, const std::string& key,
                                                   Cancellation* cancel) {
  static std::atomic<bool> waited_in_vain = false;
  const auto has_replica = [](const v1::ChunkInfo& chunk) {
    return chunk.has_stripe() || !chunk.replicas().empty();
  };
  for (int polls = 0;; ++polls) {
    ASSIGN_OR_RETURN(v1::GetObjectResponse found, client.metadata().GetObject(key, {cancel, {}}));
    if (std::all_of(found.chunks().begin(), found.chunks().end(), has_replica)) return found;
    if (polls == kReplicaPollsMax) waited_in_vain = true;
    if (waited_in_vain)
      return MakeError(v1::REASON_CHUNK_UNAVAILABLE, "no available disk has its data");
    RealPacer().Wait(kReplicaPollInterval, cancel);
  }
}

}  // namespace

absl::StatusOr<uint64_t> PutInlineRecord(Client& client, const std::string& key, std::string bytes,
                                         const PutOptions& options) {
  if (bytes.size() > kInlineRecordBytesMax) {
    ASSIGN_OR_RETURN(bytes, CompressRecord(bytes));
  }
  if (bytes.size() > kInlineRecordBytesMax) return InvalidArgument("the record is too large");
  v1::PutInlineRequest request;
  request.set_key(key);
  request.set_value(bytes);
  request.set_crc32c(ComputeCrc32c(bytes).value);
  AddPrecondition(options, request);
  AddMetadata(options.metadata, request);
  ASSIGN_OR_RETURN(const auto response, MutateWaitingForSpace<v1::PutInlineResponse>(
                                            client.metadata(), request, {options.cancel, {}}));
  return response.generation();
}

absl::StatusOr<StoredRecord> FetchRecord(Client& client, const std::string& key,
                                         Cancellation* cancel) {
  ASSIGN_OR_RETURN(v1::GetObjectResponse found, LocateRecord(client, key, cancel));
  StoredRecord stored{std::move(*found.mutable_object()), std::move(*found.mutable_inline_data())};
  if (stored.object.is_inline()) {
    if (ComputeCrc32c(stored.bytes).value == stored.object.crc32c()) return stored;
    return absl::DataLossError("its checksum does not match");
  }
  if (stored.object.size_bytes() > kStoredRecordBytesMax)
    return absl::DataLossError("it is too large");
  GetOptions get;
  get.cancel = cancel;
  ASSIGN_OR_RETURN(GetResult got,
                   client.Get(key, *MakeStringSink(&stored.bytes, kStoredRecordBytesMax), get));
  stored.object = std::move(got.object);
  return stored;
}

absl::StatusOr<uint64_t> PutRecord(Client& client, const std::string& key, const std::string& bytes,
                                   const PutOptions& options) {
  absl::StatusOr<uint64_t> generation = PutInlineRecord(client, key, bytes, options);
  if (ReasonOf(generation.status()) != v1::REASON_INVALID_ARGUMENT) return generation;
  ASSIGN_OR_RETURN(const PutResult put, client.Put(key, *MakeStringSource(bytes), options));
  return put.generation;
}

absl::Status CheckRecordLevel(Client& client, FeatureLevel level, Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto groups, client.metadata().AskGroups<v1::GetGroupStatusResponse>(
                                          v1::GetGroupStatusRequest(), {cancel, {}}));
  for (const auto& [group, status] : groups) {
    if (status.feature_level() >= level) continue;
    return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                     absl::StrCat("this setting requires feature level ", level,
                                  "; upgrade all masters of group ", group.value()));
  }
  return absl::OkStatus();
}

}  // namespace ballast::client
