// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/copy_side.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/s3/api/notifications.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/replicas.h"
#include "gateway/s3/model/copy_sources.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/standby_role.h"

namespace ballast::s3 {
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
