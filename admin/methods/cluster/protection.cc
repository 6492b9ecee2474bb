// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/request_checks.h"
#include "admin/views.h"
#include "catalog/buckets/buckets.h"
#include "client/health/classes.h"
#include "client/health/protection.h"
#include "client/object/replica_counts.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "protos/admin_cluster.pb.h"
#include "protos/errors.pb.h"
#include "protos/protection.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kConversionPoll = absl::Milliseconds(250);

// A profile that does not fit must not silently become more replicas than there are now.
absl::Status CheckFit(const v1::Protection& protection, const v1::Registry& registry) {
  const ErasureProfile profile = ErasureProfile::Of(protection);
  const auto disks = absl::c_count_if(registry.servers(), [](const v1::RegisteredServer& server) {
    return server.state() != v1::SERVER_STATE_REMOVED;
  });
  if (protection.mode() != v1::ERASURE_MODE_FIXED || profile.fragments() <= disks ||
      profile.parity < registry.settings().default_replicas()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat(profile.ToString(), " needs ", profile.fragments(), " disks, and there are ",
                   disks, "; add disks first",
                   disks > profile.parity
                       ? absl::StrCat(", or add --survive ", profile.parity, " to keep up to ",
                                      profile.parity + 1, " replicas until then")
                       : ""));
}

// Only a warning: the rule also covers keys "NAME/..." that are written without S3.
void WarnOfMissingBucket(Call& call, const std::string& bucket, bool has_rule,
                         api::ProtectionReport& report) {
  const std::string record = absl::StrCat(kReservedPrefix, "s3/buckets/", bucket);
  if (bucket.empty()) return;
  const absl::Status found = call.client.Stat(record, &call.cancel).status();
  if (found.ok() && !s3::Buckets(call.client)
                         .FindRecord(bucket, s3::Freshness::kCurrent)
                         .value_or(s3::Bucket())
                         .view.empty()) {
    report.add_warnings(absl::StrCat("warning: '", bucket,
                                     "' is a view; the rule of its bucket protects what it shows"));
  }
  if (!absl::IsNotFound(found)) return;
  report.add_warnings(absl::StrCat("warning: there is no bucket '", bucket, "'",
                                   has_rule
                                       ? absl::StrCat("; the rule applies once it is created. To "
                                                      "remove the rule, run: ballast protection ",
                                                      ShellWord(bucket), " --inherit")
                                       : ""));
}

absl::StatusOr<api::ProtectionReport> ReadProtection(Call& call) {
  ASSIGN_OR_RETURN(const client::ProtectionStatus status,
                   client::GetProtection(call.client, &call.cancel));
  return ReportOf(status);
}

absl::StatusOr<api::ProtectionReport> GetProtection(Call& call,
                                                    const api::GetProtectionRequest& request) {
  ASSIGN_OR_RETURN(api::ProtectionReport report, ReadProtection(call));
  WarnOfMissingBucket(call, request.bucket(), /*has_rule=*/false, report);
  return report;
}

absl::StatusOr<api::ProtectionReport> SetProtection(Call& call,
                                                    const api::SetProtectionRequest& request) {
  RETURN_IF_ERROR(CheckProtectionRequest(request));
  ASSIGN_OR_RETURN(const auto known, call.AskController<v1::WatchResponse>(v1::WatchRequest()));
  v1::UpdateSettingsRequest update;
  if (request.inherit()) {
    update.set_remove_protection(request.bucket());
  } else {
    ASSIGN_OR_RETURN(update, PlanProtectionRequest(request, known.registry().settings()));
    RETURN_IF_ERROR(request.has_survive()
                        ? client::HoldToFailures(known.registry(), request.survive(),
                                                 request.has_erasure(),
                                                 *update.mutable_set_protection())
                        : CheckFit(update.set_protection(), known.registry()));
  }
  v1::Registry after = known.registry();
  client::SetStoreProtection(update, *after.mutable_settings());
  RETURN_IF_ERROR(client::CheckClassesKeepDisks(known.registry(), after));
  RETURN_IF_ERROR(call.client.controller().UpdateSettings(update).status());
  ASSIGN_OR_RETURN(api::ProtectionReport report, ReadProtection(call));
  if (!request.inherit()) WarnOfMissingBucket(call, request.bucket(), /*has_rule=*/true, report);
  return report;
}

absl::Status WatchProtection(Call& call, const api::WatchProtectionRequest&,
                             Stream<api::ProtectionReport> stream) {
  while (true) {
    ASSIGN_OR_RETURN(const api::ProtectionReport report, ReadProtection(call));
    RETURN_IF_ERROR(stream(report));
    if (!report.state().converting()) return absl::OkStatus();
    if (call.cancel.WaitFor(kConversionPoll)) return absl::CancelledError("cancelled");
  }
}

absl::StatusOr<api::SetReplicasResponse> SetReplicas(Call& call,
                                                     const api::SetReplicasRequest& request) {
  const std::string& key = request.key();
  if (request.replicas() > kReplicasMax)
    return InvalidArgument(absl::StrCat("'replicas' must be at most ", kReplicasMax));
  if (IsReservedKey(key) && !call.may_change_reserved_keys) {
    return absl::PermissionDeniedError(absl::StrCat("role client may not change objects below ",
                                                    kReservedPrefix,
                                                    "; use credentials with role administrator"));
  }
  api::SetReplicasResponse response;
  if (!request.prefix()) {
    const absl::Status set =
        client::SetObjectReplicas(call.client, key, request.replicas(), &call.cancel);
    // S3 clients mark a directory with an empty object, which is inline.
    const bool is_directory =
        absl::EndsWith(key, "/") &&
        (ReasonOf(set) == v1::REASON_OBJECT_NOT_FOUND || ReasonOf(set) == v1::REASON_OBJECT_INLINE);
    if (!is_directory) {
      RETURN_IF_ERROR(set);
      response.set_objects(1);
      return response;
    }
  }
  ASSIGN_OR_RETURN(const client::PrefixReplicas done,
                   client::SetPrefixReplicas(call.client, key, request.replicas(), &call.cancel));
  if (done.objects + done.inline_objects == 0)
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no object has this prefix");
  response.set_prefix(true);
  response.set_objects(done.objects);
  response.set_inline_objects(done.inline_objects);
  return response;
}

}  // namespace

void AddProtectionMethods(Handlers& handlers) {
  handlers.Add(GetProtection, SetProtection, WatchProtection, SetReplicas);
}

}  // namespace ballast::admin
