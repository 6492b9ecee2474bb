// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/copies.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "client/admin/records.h"
#include "client/master/retry_loop.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/unbucketed.h"
#include "gateway/admin/methods/destinations.h"
#include "gateway/admin/standby/entry_records.h"
#include "gateway/replication/bucket_claims.h"
#include "gateway/replication/prune.h"
#include "gateway/replication/remote_link.h"
#include "gateway/s3/model/copy_sources.h"
#include "gateway/s3/model/replication_store.h"
#include "protos/admin_replication.pb.h"

namespace ballast::admin {
namespace {

// Those that this store has copied to the destination, or has taken over by a promotion, and no longer has.
absl::StatusOr<std::set<std::string>> FindFormerBuckets(Call& call,
                                                        const std::string& destination) {
  std::set<std::string> names;
  ASSIGN_OR_RETURN(const auto claims,
                   client::Records(call.client, "s3/claims/" + destination).List(&call.cancel));
  for (const auto& [name, claim] : claims) names.insert(name);
  ASSIGN_OR_RETURN(const standby::Entries entries, standby::ReadEntries(call.client));
  for (const auto& [name, entry] : entries) {
    if (name.kind == standby::Kind::kBucket && entry.state == standby::Entry::State::kPromoted)
      names.insert(name.name);
  }
  ASSIGN_OR_RETURN(const auto present, s3::Buckets(call.client, &call.cancel).ListNames());
  for (const std::string& name : present) names.erase(name);
  return names;
}

absl::Status PruneBuckets(Call& call, const std::string& destination_name, bool dry_run,
                          Stream<api::PruneCopyResponse> stream) {
  ASSIGN_OR_RETURN(const s3::Destination destination, OpenDestination(call, destination_name));
  ASSIGN_OR_RETURN(const std::set<std::string> names, FindFormerBuckets(call, destination_name));
  for (const std::string& name : names) {
    const auto traits = replication::RemoteLink(destination, name, "", call.cancel).ReadTraits();
    if (absl::IsNotFound(traits.status())) continue;
    if (!traits.ok()) return BlameDestination(traits.status());
    if (!traits->is_ballast()) continue;
    s3::Bucket former;
    former.name = name;
    if (!dry_run) RETURN_IF_ERROR(s3::RecordBucketDeletion(call.client, destination_name, former));
    api::PruneCopyResponse response;
    response.set_bucket(name);
    response.set_destination(destination_name);
    response.set_deleted_bucket(true);
    response.set_done(true);
    RETURN_IF_ERROR(stream(response));
  }
  return absl::OkStatus();
}

absl::StatusOr<s3::BoundTargets> FindPrunedTargets(Call& call,
                                                   const api::PruneCopyRequest& request) {
  const s3::TargetSelection selection{request.bucket(), request.destination()};
  ASSIGN_OR_RETURN(s3::BoundTargets found, s3::FindTargets(call.client, selection));
  std::erase_if(found.store_rules, [&](const s3::StoreRule& rule) {
    return !request.bucket().empty() || !selection.Selects({.destination = rule.destination});
  });
  // FindTargets omits it if this store has no such objects left.
  const auto is_unbucketed = [](const s3::BoundTarget& one) {
    return one.bucket.name == kUnbucketed;
  };
  if (!found.store_rules.empty() && absl::c_none_of(found.targets, is_unbucketed)) {
    ASSIGN_OR_RETURN(const s3::BoundTargets rest,
                     s3::FindTargets(call.client, {kUnbucketed, request.destination()}));
    found.targets.insert(found.targets.end(), rest.targets.begin(), rest.targets.end());
  }
  std::erase_if(found.targets, [](const s3::BoundTarget& one) { return one.target.id == 0; });
  return found;
}

absl::Status PruneCopy(Call& call, const api::PruneCopyRequest& request,
                       Stream<api::PruneCopyResponse> stream) {
  ASSIGN_OR_RETURN(const s3::BoundTargets found, FindPrunedTargets(call, request));
  if (found.targets.empty() && found.store_rules.empty()) {
    return absl::FailedPreconditionError(
        "there is no such replication rule; see 'ballast replicate list'");
  }
  absl::Status first;
  for (const s3::BoundTarget& bound : found.targets) {
    if (bound.target.from_all && bound.bucket.name != kUnbucketed) {
      ASSIGN_OR_RETURN(
          const bool is_own,
          s3::BucketClaims(call.client, bound.target.destination).IsHeldBy(bound.bucket));
      if (!is_own) continue;
    }
    absl::Status sent;
    const absl::Status status = replication::PruneTarget(
        call.client, bound, request.dry_run(), call.cancel,
        [&](const api::PruneCopyResponse& progress) { return sent = stream(progress); });
    RETURN_IF_ERROR(sent);
    if (call.cancel.cancelled()) return absl::CancelledError("interrupted");
    if (!status.ok()) first.Update(BlameDestination(client::Annotate(status, bound.Name() + ": ")));
  }
  for (const s3::StoreRule& rule : found.store_rules)
    first.Update(PruneBuckets(call, rule.destination, request.dry_run(), stream));
  return first;
}

absl::StatusOr<api::ForgetSourceResponse> ForgetSource(Call& call,
                                                       const api::ForgetSourceRequest& request) {
  const auto is_named = [&](const s3::SourceReport& report) {
    return request.source() == report.name || request.source() == report.cluster_id;
  };
  ASSIGN_OR_RETURN(const uint32_t removed, s3::RemoveSourceReports(call.client, is_named));
  if (removed == 0)
    return absl::NotFoundError("there is no such source; see 'ballast replicate status'");
  api::ForgetSourceResponse response;
  response.set_removed(removed);
  return response;
}

}  // namespace

void ReportToCopies(Call& call, const s3::TargetSelection& selection) {
  const auto reports = s3::MeasureSourceReports(call.client, selection, call.cancel);
  if (reports.ok()) s3::OfferSourceReports(call.client, *reports, call.cancel);
}

void ReportEnd(Call& call, s3::SourceReports last, bool of_all) {
  s3::SourceReports ends = std::move(last);
  for (auto& [destination, reports] : ends) {
    std::erase_if(reports, [of_all](const s3::SourceReport& one) {
      return (one.bucket == kUnbucketed) != of_all;
    });
    for (s3::SourceReport& report : reports) {
      report.ended = true;
      report.measured_unix_ms = absl::ToUnixMillis(RealClock().WallNow());
    }
  }
  s3::OfferSourceReports(call.client, ends, call.cancel);
}

void AddCopyMethods(Handlers& handlers) {
  handlers.Add(PruneCopy);
  handlers.Add(ForgetSource);
}

}  // namespace ballast::admin
