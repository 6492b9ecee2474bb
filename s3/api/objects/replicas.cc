// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/replicas.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/config/standby_role.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/protocol/errors.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/objects/versions.h"

namespace ballast::s3 {
namespace {

std::string OwnBucketId(const Call& call) {
  return BucketIdOf(call.client.cluster().cluster_id(), BucketOfKey(call.key()));
}

ReplicaOrigin OriginForPeer(const Call& call, const v1::ObjectInfo& object) {
  return ReplicaOriginOf(object).value_or(
      ReplicaOrigin{OwnBucketId(call), object.generation(), object.modified_unix_ms()});
}

// Whether the bucket with this id may replace or delete the version.
bool IsPeers(Call& call, const v1::ObjectInfo& object, absl::string_view peer) {
  return IsSharedWith(object, peer) ||
         BucketIdOf(ReadSuccessor(call.client), BucketOfKey(call.key())) == peer;
}

}  // namespace

absl::Status AuthorizePeer(Call& call, absl::string_view what) {
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, what));
  // An origin decides what other stores keep, and an owner who may read, so neither is for a bucket's owner to grant.
  if (IsAllowedByIdentity(call, "s3:ReplicateObject", {call.bucket, call.name.key}))
    return absl::OkStatus();
  return MakeError(
      kAccessDenied,
      absl::StrCat(what, " needs s3:ReplicateObject from a policy of the user, not of the bucket"));
}

absl::Status AddReplicaOrigin(Call& call, client::MetadataPairs& metadata) {
  if (!call.arguments.Has(param::kReplica) && !call.arguments.Has(param::kEntries))
    return absl::OkStatus();
  RETURN_IF_ERROR(AuthorizePeer(call, kReplicaHeader));
  const std::optional<ReplicaOrigin> origin =
      ReplicaOrigin::Parse(call.arguments.Text(param::kReplica));
  if (!origin.has_value() || origin->unix_ms != call.arguments.Number(param::kImportedTime)) {
    return MakeError(kInvalidArgument,
                     absl::StrCat(kReplicaHeader, " must be an origin with the time of ",
                                  param::kImportedTime.name));
  }
  SetEntry(metadata, kReplicaName, origin->Text());
  if (!call.arguments.Has(param::kEntries)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const client::MetadataPairs entries,
                   ReceiveEntries(call.arguments.Text(param::kEntries)));
  SetEntry(metadata, kAclName, "");
  metadata.insert(metadata.end(), entries.begin(), entries.end());
  return absl::OkStatus();
}

absl::StatusOr<client::MetadataPairs> ReceivedCiphertextEntries(Call& call) {
  if (!call.arguments.Has(param::kCiphertext)) return client::MetadataPairs();
  RETURN_IF_ERROR(AuthorizePeer(call, kCiphertextHeader));
  if (absl::c_any_of(EncryptionParameters("PutObject"),
                     [&call](const Parameter* one) { return call.arguments.Has(*one); })) {
    return MakeError(kInvalidArgument,
                     absl::StrCat(kCiphertextHeader, " cannot be used with encryption headers"));
  }
  if (EncryptionSetting::Load(call.bucket.encryption).blocks_customer_keys) {
    return MakeError(kAccessDenied, "access denied: the bucket blocks SSE-C");
  }
  return DecodeCiphertextEntries(call.arguments.Text(param::kCiphertext));
}

absl::StatusOr<Pin> CheckNewestEntry(Call& call) {
  if (call.arguments.Has(param::kIfNewest) ||
      (call.version_id().has_value() && call.received.Find(kReplicationHeader).has_value())) {
    RETURN_IF_ERROR(CheckNotPromoted(call));
  }
  if (!call.arguments.Has(param::kIfNewest)) return Pin{};
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, kIfNewestHeader));
  const absl::string_view expected = call.arguments.Text(param::kIfNewest);
  if (expected != kNoEntry && !ReadVersionId(expected).has_value()) {
    return MakeError(kInvalidArgument,
                     absl::StrCat(kIfNewestHeader, " must be a version id or ", kNoEntry));
  }
  Pin pin{0, std::nullopt, v1::NewVersion()};
  if (const std::optional<uint64_t> id = ReadVersionId(expected)) {
    pin.newest->set_if_newest_id(*id);
  } else {
    pin.newest->set_if_no_entry(true);
    if (call.bucket.versioning.empty()) return pin;  // there are no markers
  }
  const auto object = client::Versions(call.client).Stat(call.key(), std::nullopt);
  if (ReasonOf(object.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(object.status());
  const std::optional<uint64_t> newest =
      object.ok() ? object->version_id() : client::DeleteMarkerOf(object.status());
  if (newest != ReadVersionId(expected)) return ConditionFailed(kIfNewestHeader);
  if (object.ok()) pin.generation = object->generation();
  return pin;
}

void DescribeOrigin(Call& call, const v1::ObjectInfo& object) {
  const absl::string_view peer = call.arguments.Text(param::kPeer);
  if (peer.empty()) return;
  call.response.AddHeader(kReplicaHeader, OriginForPeer(call, object).Text());
  call.response.AddHeader(kForeignHeader, IsPeers(call, object, peer) ? "false" : "true");
  if (const auto access = AccessForPeer(call, call.name.key, object)) {
    call.response.AddHeader(kEntriesHeader, *access);
  }
}

void AddBucketId(Call& call) {
  call.response.AddHeader(kBucketIdHeader, OwnBucketId(call));
  call.response.AddHeader(kEntriesHeader, "accepted");
  call.response.AddHeader(kCiphertextHeader, "accepted");
  call.response.AddHeader(kRetainsHeader, "true");
}

std::optional<std::string> AccessForPeer(const Call& call, absl::string_view key,
                                         const v1::ObjectInfo& object) {
  if (!call.arguments.Has(param::kPeer) ||
      !IsAllowedByIdentity(call, "s3:ReplicateObject", {call.bucket, key})) {
    return std::nullopt;
  }
  return HasUnknownAccess(object) ? "unknown" : EncodeEntries(object, ObjectPath::kVerify);
}

absl::Status PutReplicaAccess(Call& call) {
  RETURN_IF_ERROR(AuthorizePeer(call, kEntriesHeader));
  RETURN_IF_ERROR(AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
    ASSIGN_OR_RETURN(client::MetadataUpdate update,
                     PlanAccessUpdate(object, call.arguments.Text(param::kEntries)));
    update.version_id = call.version_id();
    return ExplainMissing(call, call.client.UpdateMetadata(call.key(), update));
  }));
  return call.response.Send(200);
}

absl::Status AdmitUnbucketed(Call& call, absl::string_view operation) {
  static constexpr absl::string_view kOfReplication[] = {"AbortMultipartUpload",
                                                         "CompleteMultipartUpload",
                                                         "CreateMultipartUpload",
                                                         "DeleteObject",
                                                         "DeleteObjectTagging",
                                                         "GetBucketVersioning",
                                                         "GetObject",
                                                         "GetObjectTagging",
                                                         "HeadObject",
                                                         "ListObjectsV2",
                                                         "ListParts",
                                                         "PutObject",
                                                         "PutObjectTagging",
                                                         "PutReplicaAccess",
                                                         "ReportSource",
                                                         "RetainReplica",
                                                         "UploadPart"};
  if (call.bucket.name != kUnbucketed) return absl::OkStatus();
  RETURN_IF_ERROR(AuthorizePeer(call, kUnbucketed));
  if (!absl::c_linear_search(kOfReplication, operation) ||
      call.arguments.Has(param::kForceDelete) ||
      (IsReservedKey(call.name.key) && !absl::StartsWith(call.name.key, kRecoveryFilesPrefix))) {
    return MakeError(kAccessDenied, absl::StrCat(kUnbucketed, " is only for replication"));
  }
  const std::string bucket(BucketOfKey(call.name.key));
  if (!CheckBucketName(bucket).ok()) return absl::OkStatus();
  const absl::Status found = call.buckets.FindRecord(bucket, Freshness::kRecent).status();
  if (!found.ok()) return ErrorOf(found).name == kNoSuchBucket.name ? absl::OkStatus() : found;
  return MakeError(operation == "HeadObject" ? kNoSuchKey : kAccessDenied,
                   absl::StrCat("the key is in the bucket '", bucket,
                                "' here; create that bucket in the source too"));
}

std::optional<uint64_t> RememberVersionId(Call& call, absl::string_view text) {
  const std::optional<uint64_t> id = ReadVersionId(text);
  if (id.has_value() && IsKeptVersionId(*id)) call.kept_ids.emplace(*id, text);
  return id;
}

std::string KnownVersionId(const Call& call, uint64_t version_id) {
  if (!IsKeptVersionId(version_id)) return VersionIdText(version_id);
  if (const auto found = call.kept_ids.find(version_id); found != call.kept_ids.end())
    return found->second;
  if (call.version_id() == version_id) return std::string(call.arguments.Text(param::kVersionId));
  const std::string source = VersionOfCopySource(call.arguments.Text(param::kCopySource));
  return ReadVersionId(source) == version_id ? source : "";
}

std::optional<uint64_t> FindCurrentMarker(Call& call, const std::string& key) {
  const auto page = client::Versions(call.client).List({.prefix = key, .limit = 1});
  if (!page.ok() || page->objects.empty()) return std::nullopt;
  const v1::ObjectInfo& newest = page->objects.front();
  if (newest.key() != key || !newest.is_delete_marker()) return std::nullopt;
  return RememberVersionId(call, VersionIdOf(newest));
}

std::string FindVersionId(Call& call, uint64_t version_id) {
  if (std::string known = KnownVersionId(call, version_id); !known.empty()) return known;
  client::Versions versions(call.client);
  if (const auto version = versions.Stat(call.key(), version_id); version.ok())
    return VersionIdOf(*version);
  FindCurrentMarker(call, call.key());
  return KnownVersionId(call, version_id);
}

absl::StatusOr<std::string> RequestedKeptId(Call& call) {
  // Some clients send back the headers of an object that they copy.
  if (!call.arguments.Has(param::kImportedTime)) return "";
  const absl::string_view text = call.arguments.Text(param::kImportedId);
  if (!CanKeepVersionId(text) || call.version_id().has_value()) return "";
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, "setting the version id"));
  RememberVersionId(call, text);
  return EncodeKeptId(text);
}

namespace {

absl::Status RetainTarget(Call& call) {
  const absl::string_view peer = call.arguments.Text(param::kPeer);
  if (!IsBucketId(peer))
    return MakeError(kInvalidArgument, absl::StrCat(kPeerHeader, " is invalid"));
  client::Versions versions(call.client);
  client::Deletion deletion{call.key(), call.version_id()};
  deletion.new_version.emplace().set_retains(true);
  AddEventOrigin(call, deletion.new_version);
  const absl::StatusOr<v1::ObjectInfo> object = versions.Stat(deletion.key, deletion.version_id);
  if (!deletion.version_id.has_value() || !client::DeleteMarkerOf(object.status()).has_value()) {
    RETURN_IF_ERROR(object.status());
    // A source that was restored from the copy also has the replicas of its predecessor.
    if (!ReplicaOriginOf(*object).has_value() && !IsPeers(call, *object, peer))
      return ConditionFailed(kPeerHeader);
    if (!IsSharedWith(*object, peer) && PredatesSuccessor(call.client, object->modified_unix_ms()))
      return ConditionFailed(kPeerHeader);
    if (call.arguments.Has(param::kReplica) &&
        call.arguments.Text(param::kReplica) != OriginForPeer(call, *object).Text()) {
      return ConditionFailed(kReplicaHeader);
    }
    Pin{object->generation(), object->modified_unix_ms()}.ApplyTo(deletion);
  }
  return versions.Delete(deletion, GuardOf(call)).status();
}

// Whether the request comes from the bucket of the same name in a source of all buckets.
absl::StatusOr<bool> IsFromReplacedStore(Call& call) {
  auto origin = ReplicaOrigin::Parse(call.received.Get(kReplicaHeader));
  // The deletion of a current object names no sender, but a source deletes only its own replicas.
  if (!origin.has_value() && !IsBucketId(call.received.Get(kReplicationHeader)) &&
      !call.name.key.empty()) {
    const auto object = client::Versions(call.client).Stat(call.key(), std::nullopt);
    if (ReasonOf(object.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(object.status());
    if (object.ok()) origin = ReplicaOriginOf(*object);
  }
  const std::string sender = !origin.has_value()
                                 ? std::string(call.received.Get(kReplicationHeader))
                             : origin->sender_id.empty() ? origin->bucket_id
                                                         : origin->sender_id;
  const auto is_sender = [&](const std::string& cluster_id) {
    return BucketIdOf(cluster_id, call.name.bucket) == sender;
  };
  const auto record = client::Records(call.client, kStandbyDirectory).Read(kRoleRecord);
  if (!absl::IsNotFound(record.status())) RETURN_IF_ERROR(record.status());
  const nlohmann::json role =
      nlohmann::json::parse(record.ok() ? record->text : "", nullptr, false);
  if (client::HasShapeOf(role, {{"replaced", nlohmann::json::array()}}) &&
      !role["replaced"].empty())
    return absl::c_any_of(role["replaced"].get<std::vector<std::string>>(), is_sender);
  // `replicate promote` does not record whom it replaces.
  ASSIGN_OR_RETURN(const auto reports, ReadSourceReports(call.client, nullptr));
  return absl::c_any_of(reports, [&](const SourceReport& report) {
    return report.bucket == kUnbucketed && !report.ended && is_sender(report.cluster_id);
  });
}

}  // namespace

absl::Status RetainReplica(Call& call) {
  if (!IsAllowedByIdentity(call, "s3:ReplicateDelete", {call.bucket, call.name.key})) {
    return MakeError(kAccessDenied,
                     "this needs s3:ReplicateDelete from a policy of the user, not of the bucket");
  }
  RETURN_IF_ERROR(CheckNotPromoted(call));
  const absl::Status status = AgainIfReplaced(call, [&call] { return RetainTarget(call); });
  if (ReasonOf(status) == v1::REASON_OBJECT_LOCKED) {
    call.response.AddHeader(kLockedHeader, "true");
  } else if (ReasonOf(status) != v1::REASON_OBJECT_NOT_FOUND) {
    RETURN_IF_ERROR(status);
  }
  return call.response.Send(204);
}

absl::Status ReportSource(Call& call) {
  RETURN_IF_ERROR(AuthorizePeer(call, kSourceSubresource));
  RETURN_IF_ERROR(CheckNotPromoted(call));
  absl::StatusOr<SourceReport> report =
      DecodeSourceReport(call.arguments.Text(param::kSourceReport));
  if (!report.ok()) return MakeError(kInvalidArgument, report.status().message());
  report->bucket = call.bucket.name;
  report->reported_unix_ms = call.begun_unix_ms;
  RETURN_IF_ERROR(StoreSourceReport(call.client, *std::move(report)));
  return call.response.Send(204);
}

absl::Status CheckNotPromoted(Call& call) {
  absl::StatusOr<bool> refuses = IsPromotedCopy(call.client, nullptr);
  if (!call.bucket.promoted && call.bucket.name != kUnbucketed) {
    if (refuses.value_or(false)) refuses = IsFromReplacedStore(call);
    if (client::IsUnreadableRecord(refuses.status())) return absl::OkStatus();
  }
  if (!refuses.value_or(false)) return refuses.status();
  return MakeError(kInvalidBucketState,
                   "the destination has been promoted; see 'ballast replicate return'");
}

}  // namespace ballast::s3
