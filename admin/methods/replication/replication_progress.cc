// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/replication/destinations.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/standby/entries.h"
#include "admin/standby/progress.h"
#include "admin/standby/sender.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/standby_role.h"
#include "catalog/records/records.h"
#include "client/master/retry_loop.h"
#include "client/object/all_shards.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/types/objects/buckets.h"
#include "protos/admin_replication.pb.h"
#include "protos/replication.pb.h"
#include "replication/check/check_records.h"
#include "replication/check/verify.h"
#include "replication/delivery/replicator.h"
#include "replication/progress.h"
#include "replication/remote_link.h"
#include "replication/source_reports.h"
#include "replication/transfer/remote_store.h"

namespace ballast::admin {

// The methods that report how far replication has come.

namespace {

constexpr uint32_t kReportedFailuresMax = 10;
constexpr absl::Duration kRemoteProbeSilenceMax = absl::Seconds(5);
constexpr absl::Duration kProgressPoll = absl::Milliseconds(100);

// Those with rules, which MeasureProgress reports in the same order.
absl::StatusOr<s3::BoundTargets> FindActiveTargets(Call& call, const std::string& bucket,
                                                   const std::string& destination) {
  ASSIGN_OR_RETURN(s3::BoundTargets found,
                   s3::FindTargets(call.client, {.bucket = bucket, .destination = destination}));
  std::erase_if(found.targets,
                [](const s3::BoundTarget& bound) { return bound.target.rules.empty(); });
  return found;
}

absl::Status NoActiveRule() {
  return absl::FailedPreconditionError(
      "there is no such replication rule; see 'ballast replicate list'");
}

absl::Status AddFailingKeys(Call& call, uint64_t target, api::ReplicationProgress& progress) {
  v1::FetchPendingKeysRequest fetch;
  fetch.set_target(target);
  fetch.set_limit(kReportedFailuresMax);
  fetch.set_selection(v1::FetchPendingKeysRequest::SELECTION_FAILING);
  ASSIGN_OR_RETURN(
      const auto groups,
      call.client.metadata().AskGroups<v1::FetchPendingKeysResponse>(fetch, call.control()));
  std::vector<const v1::PendingKey*> keys;
  for (const auto& [group, response] : groups) {
    for (const v1::PendingKey& key : response.keys()) keys.push_back(&key);
  }
  absl::c_stable_sort(keys,
                      [](auto* a, auto* b) { return a->since_unix_ms() < b->since_unix_ms(); });
  keys.resize(std::min<size_t>(keys.size(), kReportedFailuresMax));
  for (const v1::PendingKey* key : keys) {
    api::ReplicationProgress::Failure& failure = *progress.add_failures();
    failure.set_key(std::string(absl::StripPrefix(key->key(), progress.bucket() + "/")));
    failure.set_error(PrintableText(key->error()));
    failure.set_since_unix_ms(key->since_unix_ms());
    failure.set_attempts(key->failures());
  }
  return absl::OkStatus();
}

absl::Status ProbeRemoteBucket(Call& call, const s3::BoundTarget& bound) {
  const s3::ReplicationTarget& target = bound.target;
  ASSIGN_OR_RETURN(const s3::Destination destination, OpenDestination(call, target.destination));
  if (bound.bucket.name == kUnbucketed) {
    const std::string id = BucketIdOf(call.client.cluster().cluster_id(), kUnbucketed);
    return replication::RemoteLink(destination, kUnbucketed, id, call.cancel).ReadTraits().status();
  }
  const s3::importer::StoreRequest list{.bucket = target.remote_bucket,
                                        .query = {{"list-type", "2"}, {"max-keys", "1"}},
                                        .silence_max = kRemoteProbeSilenceMax};
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), 0, call.cancel);
  RETURN_IF_ERROR(remote.Call(list).status());
  return target.from_all
             ? s3::BucketClaims(call.client, target.destination).Check(bound.bucket, remote)
             : absl::OkStatus();
}

// Before a copy is called complete. A destination whose record cannot be opened has a finding of its own.
absl::Status WatchDestinations(Call& call, const s3::BoundTargets& found) {
  std::map<std::string, std::vector<const s3::BoundTarget*>> by_destination;
  for (const s3::BoundTarget& bound : found.targets) {
    if (bound.target.id != 0 && !bound.target.paused())
      by_destination[bound.target.destination].push_back(&bound);
  }
  for (const auto& [name, targets] : by_destination) {
    const absl::StatusOr<s3::Destination> destination = OpenDestination(call, name);
    if (!destination.ok()) continue;
    RETURN_IF_ERROR(
        replication::WatchRemoteBuckets(call.client, *destination, targets, call.cancel));
  }
  return absl::OkStatus();
}

absl::StatusOr<api::ReplicationStatus> GetReplication(Call& call,
                                                      const api::GetReplicationRequest& request) {
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   FindActiveTargets(call, request.bucket(), request.destination()));
  if (found.targets.empty() && !request.destination().empty()) return NoActiveRule();
  // The status is wanted most when the metadata takes no writes.
  if (request.with_errors()) WatchDestinations(call, found).IgnoreError();
  ASSIGN_OR_RETURN(api::ReplicationStatus status,
                   s3::MeasureProgress(call.client, found, &call.cancel));
  if (request.bucket().empty()) {
    RETURN_IF_ERROR(standby::AddProgress(call.client, request.destination(), 0, status).status());
  }
  AddLimitations(call, status);
  RETURN_IF_ERROR(s3::AddCopySources(call.client, status, &call.cancel));
  auto& sources = *status.mutable_sources();
  const auto is_other = [&](const api::CopySource& one) {
    return !request.bucket().empty() && !one.bucket().empty() && one.bucket() != request.bucket();
  };
  sources.erase(std::remove_if(sources.begin(), sources.end(), is_other), sources.end());
  if (!request.with_errors()) return status;
  std::map<std::string, absl::Status> by_destination;
  for (int i = 0; i < status.targets_size(); ++i) {
    api::ReplicationProgress& progress = *status.mutable_targets(i);
    const s3::ReplicationTarget& target = found.targets[i].target;
    if (progress.failing_keys() > 0) RETURN_IF_ERROR(AddFailingKeys(call, target.id, progress));
    if (progress.pending_keys() == 0 || !progress.destination_error().empty()) continue;
    absl::Status& probed = by_destination[target.destination];
    if (!absl::IsUnavailable(probed)) probed = ProbeRemoteBucket(call, found.targets[i]);
    progress.set_destination_error(PrintableText(probed.message()));
  }
  return status;
}

// No acknowledged change has a later time, whichever group's clock gave it.
absl::StatusOr<uint64_t> LatestMasterTime(Call& call) {
  ASSIGN_OR_RETURN(const auto groups,
                   client::AskAllShards<v1::GetReplicationBacklogResponse>(
                       call.client.metadata(), v1::GetReplicationBacklogRequest(), call.control()));
  uint64_t unix_ms = 0;
  for (const auto& group : groups) unix_ms = std::max(unix_ms, group.unix_ms());
  return unix_ms;
}

absl::StatusOr<api::WaitForReplicationResponse> WaitForReplication(
    Call& call, const api::WaitForReplicationRequest& request) {
  const SteadyTime deadline =
      RealClock().SteadyNow() + std::min(absl::Milliseconds(request.wait_ms()), call.timeout / 2);
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   FindActiveTargets(call, request.bucket(), request.destination()));
  api::WaitForReplicationResponse response;
  response.set_unix_ms(request.unix_ms());
  if (request.unix_ms() == 0) {
    ASSIGN_OR_RETURN(const uint64_t now_unix_ms, LatestMasterTime(call));
    response.set_unix_ms(now_unix_ms);
    replication::WakeReplicators();
    RETURN_IF_ERROR(WatchDestinations(call, found));
  }
  bool asks = true;
  do {
    ASSIGN_OR_RETURN(*response.mutable_status(),
                     s3::MeasureProgress(call.client, found, &call.cancel));
    api::ReplicationStatus& status = *response.mutable_status();
    bool has_settings = true;
    if (request.bucket().empty()) {
      ASSIGN_OR_RETURN(has_settings, standby::AddProgress(call.client, request.destination(),
                                                          response.unix_ms(), status));
    }
    if (found.targets.empty() && status.settings().empty()) return NoActiveRule();
    response.set_complete(has_settings && (found.targets.empty() ||
                                           (status.has_complete_unix_ms() &&
                                            status.complete_unix_ms() >= response.unix_ms())));
    if (response.complete() && !request.skip_description()) {
      ASSIGN_OR_RETURN(const bool described,
                       standby::AreDescribed(call.client, status, response.unix_ms(), asks));
      response.set_complete(described);
      asks = false;
    }
  } while (!response.complete() && RealClock().SteadyNow() < deadline &&
           !call.cancel.WaitFor(kProgressPoll));
  if (response.complete()) ReportToCopies(call, {request.bucket(), request.destination()});
  return response;
}

absl::Status VerifyReplication(Call& call, const api::VerifyReplicationRequest& request,
                               Stream<api::VerifyReplicationResponse> stream) {
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   FindActiveTargets(call, request.bucket(), request.destination()));
  if (found.targets.empty()) return NoActiveRule();
  const replication::VerifyOptions options{request.repair(), request.read_data(), call.key_ring,
                                           request.keep_complete()};
  // A target that cannot be verified does not keep the others from it.
  absl::Status first;
  for (const s3::BoundTarget& bound : found.targets) {
    absl::Status sent;
    const absl::Status status =
        bound.target.id == 0
            ? absl::FailedPreconditionError("it has not started")
            : replication::VerifyCopy(
                  call.client, bound.bucket.name, bound.target, options, call.cancel,
                  [&](const auto& progress) { return sent = stream(progress); });
    RETURN_IF_ERROR(sent);
    if (call.cancel.cancelled()) return absl::CancelledError("interrupted");
    if (!status.ok()) first.Update(BlameDestination(client::Annotate(status, bound.Name() + ": ")));
  }
  if (request.repair() || !request.keep_complete()) {
    ReportToCopies(call, {.destination = request.destination()});
  }
  return first;
}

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
  if (found.targets.empty() && found.store_rules.empty()) return NoActiveRule();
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

void AddReplicationProgressMethods(Handlers& handlers) {
  handlers.Add(GetReplication, WaitForReplication, VerifyReplication, PruneCopy, ForgetSource);
}

}  // namespace ballast::admin
