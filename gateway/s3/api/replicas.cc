// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/replicas.h"

#include <cstdint>
#include <optional>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/reserved_keys.h"
#include "common/types/unbucketed.h"
#include "gateway/s3/api/copy_side.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/ciphertext_entries.h"
#include "gateway/s3/model/encryption_setting.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/replica_entries.h"
#include "gateway/s3/model/standby_role.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/unbucketed_objects.h"

namespace ballast::s3 {
namespace {

std::string OwnBucketId(const Call& call) {
  return BucketIdOf(call.client.cluster().cluster_id(), BucketOfKey(call.key()));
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

ReplicaOrigin OriginForPeer(const Call& call, const v1::ObjectInfo& object) {
  return ReplicaOriginOf(object).value_or(
      ReplicaOrigin{OwnBucketId(call), object.generation(), object.modified_unix_ms()});
}

bool IsPeers(Call& call, const v1::ObjectInfo& object, absl::string_view peer) {
  return IsSharedWith(object, peer) ||
         BucketIdOf(ReadSuccessor(call.client), BucketOfKey(call.key())) == peer;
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

}  // namespace ballast::s3
