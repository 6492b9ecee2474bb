// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/storage.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/key_findings.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "client/object/object_lister.h"
#include "client/object/object_writer.h"
#include "client/object/space_wait.h"
#include "client/public/sink.h"
#include "client/public/source.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/migrations.h"
#include "common/types/objects/key.h"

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

absl::Status MigrateRecord(Client& client, const std::string& key, Cancellation* cancel) {
  ASSIGN_OR_RETURN(const StoredRecord stored, FetchRecord(client, key, cancel));
  if (stored.object.is_inline()) return absl::OkStatus();
  PutOptions put;
  put.if_generation_match = stored.object.generation();
  put.cancel = cancel;
  for (const auto& entry : stored.object.metadata())
    put.metadata.emplace_back(entry.name(), entry.value());
  return PutInlineRecord(client, key, stored.bytes, put).status();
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

namespace {

absl::Status ResealRecord(const Records& records, const std::string& key, SealingKeys& keys) {
  ASSIGN_OR_RETURN(const SealingKeys::Keys sealing, keys.Fetch());
  if (sealing.current.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Records::Record stored, records.Read(key));
  nlohmann::json record = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
  std::string secrets;
  if (const std::optional<SealedSecret> sealed = SealedSecretIn(key, stored.text)) {
    ASSIGN_OR_RETURN(const auto opened, keys.Open(sealed->context, sealed->sealed));
    if (opened.has_value() && opened->key != sealing.current) secrets = opened->plain;
  } else if (record.contains("secrets") && record["secrets"].is_string()) {
    absl::Base64Unescape(record["secrets"].get<std::string>(), &secrets);
  }
  if (secrets.empty()) return absl::OkStatus();
  record.erase("secrets");
  record["sealed_secrets"] = absl::Base64Escape(security::Seal(sealing.current, key, secrets));
  return records.Write(key, record, stored.generation);
}

absl::Status ResealKind(Client& client, const RecordKind& kind) {
  if (kind.secrets == RecordKind::Secrets::kAccessKey) return AccessKeys(client).SealAll();
  ASSIGN_OR_RETURN(const auto objects, Records(client, kind.path).List());
  SealingKeys keys(client);
  absl::Status first;
  for (const auto& entry : objects) {
    const absl::Status status =
        RepeatOnConflict([&] { return ResealRecord(Records(client), entry.second.key(), keys); });
    if (absl::IsNotFound(status) || absl::IsDataLoss(status)) continue;
    if (EndsResealing(status)) RETURN_IF_ERROR(status);
    first.Update(status);
  }
  return first;
}

}  // namespace

bool EndsResealing(const absl::Status& status) {
  return !IsUnreadableRecord(status) &&
         (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
          absl::IsCancelled(status));
}

absl::Status ResealRecords(Client& client) {
  absl::Status first;
  for (const RecordKind& kind : RecordKinds()) {
    if (kind.secrets == RecordKind::Secrets::kNone) continue;
    const absl::Status status = ResealKind(client, kind);
    if (EndsResealing(status)) RETURN_IF_ERROR(status);
    first.Update(status);
  }
  return first;
}

void UnguardBucket(nlohmann::json& record) {
  for (const char* field : {"public_read", "quota_bytes"}) {
    while (record.contains(field) && record[field].is_array()) {
      record[field] = nlohmann::json(record[field][0]);
    }
  }
}

absl::StatusOr<size_t> MigrateRecords(Client& client, Cancellation* cancel) {
  ObjectLister lister = client.Lister({.prefix = std::string(kReservedPrefix), .cancel = cancel});
  size_t migrated = 0;
  size_t waiting = 0;
  while (true) {
    ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
    for (const v1::ObjectInfo& object : page) {
      if (object.is_inline() || object.size_bytes() > kStoredRecordBytesMax ||
          KindOfRecord(object.key()) == nullptr) {
        continue;
      }
      const absl::Status moved = MigrateRecord(client, object.key(), cancel);
      if (moved.ok() && ++migrated == 1) LogMigrationRunning(MigrationId::kInlineRecords);
      const bool never_fits =
          object.size_bytes() > kInlineRecordBytesMax && absl::IsInvalidArgument(moved);
      if (!moved.ok() && !never_fits) ++waiting;
    }
    if (page.size() < kListPageMax) break;
  }
  if (migrated > 0 && waiting == 0) LogMigrationFinished(MigrationId::kInlineRecords);
  return waiting;
}

}  // namespace ballast::client
