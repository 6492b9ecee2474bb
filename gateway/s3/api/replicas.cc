// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/replicas.h"

#include <cstdint>
#include <optional>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

std::string OwnBucketId(const Call& call) {
  return BucketIdOf(call.client.cluster().cluster_id(), call.name.bucket);
}

}  // namespace

absl::Status AddReplicaOrigin(Call& call, client::MetadataPairs& metadata) {
  if (!call.arguments.Has(param::kReplica)) return absl::OkStatus();
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, kReplicaHeader));
  // An origin decides what other stores keep, so it is not for a bucket's owner to grant.
  if (!IsAllowedByIdentity(call, "s3:ReplicateObject", {call.bucket, call.name.key})) {
    return MakeError(
        kAccessDenied,
        absl::StrCat(kReplicaHeader,
                     " needs s3:ReplicateObject from a policy of the user, not of the bucket"));
  }
  const std::optional<ReplicaOrigin> origin =
      ReplicaOrigin::Parse(call.arguments.Text(param::kReplica));
  if (!origin.has_value() || origin->unix_ms != call.arguments.Number(param::kImportedTime)) {
    return MakeError(kInvalidArgument,
                     absl::StrCat(kReplicaHeader, " must be an origin with the time of ",
                                  param::kImportedTime.name));
  }
  SetEntry(metadata, kReplicaName, origin->Text());
  return absl::OkStatus();
}

absl::StatusOr<Pin> CheckNewestEntry(Call& call) {
  if (!call.arguments.Has(param::kIfNewest)) return Pin{};
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, kIfNewestHeader));
  const absl::string_view expected = call.arguments.Text(param::kIfNewest);
  if (expected != kNoEntry && !ParseVersionId(expected).has_value()) {
    return MakeError(kInvalidArgument,
                     absl::StrCat(kIfNewestHeader, " must be a version id or ", kNoEntry));
  }
  Pin pin{0, std::nullopt, v1::NewVersion()};
  if (const std::optional<uint64_t> id = ParseVersionId(expected)) {
    pin.newest->set_if_newest_id(*id);
  } else {
    pin.newest->set_if_no_entry(true);
    if (call.bucket.versioning.empty()) return pin;  // there are no markers
  }
  const auto object = client::Versions(call.client).Stat(call.key(), std::nullopt);
  if (ReasonOf(object.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(object.status());
  const std::optional<uint64_t> newest =
      object.ok() ? object->version_id() : client::DeleteMarkerOf(object.status());
  if (newest != ParseVersionId(expected)) return ConditionFailed(kIfNewestHeader);
  if (object.ok()) pin.generation = object->generation();
  return pin;
}

void DescribeOrigin(Call& call, const v1::ObjectInfo& object) {
  const absl::string_view peer = call.arguments.Text(param::kPeer);
  if (peer.empty()) return;
  const std::optional<ReplicaOrigin> origin = ReplicaOriginOf(object);
  const ReplicaOrigin own{OwnBucketId(call), object.generation(), object.modified_unix_ms()};
  call.response.AddHeader(kReplicaHeader, origin.value_or(own).Text());
  const bool peer_has_it = absl::c_any_of(object.receipts(), [&](const v1::Receipt& receipt) {
    return !receipt.skipped() && ReceiptText::Parse(receipt.remote_version_id()).bucket_id == peer;
  });
  const bool peer_sent_it = origin.has_value() && origin->CameFrom(peer);
  call.response.AddHeader(kForeignHeader, peer_sent_it || peer_has_it ? "false" : "true");
}

void AddBucketId(Call& call) { call.response.AddHeader(kBucketIdHeader, OwnBucketId(call)); }

}  // namespace ballast::s3
