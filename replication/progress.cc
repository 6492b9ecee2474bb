// SPDX-License-Identifier: Apache-2.0
#include "replication/progress.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/destinations.h"
#include "catalog/config/standby_role.h"
#include "catalog/documents/object_lock.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/records/job_reports.h"
#include "catalog/records/records.h"
#include "client/object/all_shards.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/objects/buckets.h"
#include "protos/history.pb.h"
#include "replication/check/check_records.h"

namespace ballast::s3 {
namespace {

using v1::admin::ReplicationProgress;
using v1::admin::ReplicationStatus;

void WarnOfIneffectiveRules(const BoundTarget& bound, std::vector<std::string>& warnings) {
  const ReplicationTarget& target = bound.target;
  if (target.id == 0 && !target.rules.empty()) {
    warnings.push_back(absl::StrCat(bound.Name(), " has not started",
                                    bound.bucket.versioning == kVersioningSuspended
                                        ? ", because the bucket's versioning is suspended; " +
                                              s3::VersioningAdvice(bound.bucket.name)
                                    : bound.bucket.name == kUnbucketed
                                        ? " yet"
                                        : " yet; a bucket can have at most 8 targets"));
  }
  if (!target.allows_permanent_deletes &&
      absl::c_any_of(target.rules, [](const auto& rule) { return rule.version_deletes; })) {
    warnings.push_back(absl::StrCat(
        bound.Name(),
        " has a rule with DeleteReplication, but permanent deletions are not sent until an "
        "administrator allows them: ballast replicate add ",
        bound.bucket.name, " ", target.destination, "/", target.remote_bucket,
        " --bind-only --permanent-deletes"));
  }
}

// Most stores have no such objects, and then nothing mentions them.
absl::Status AddUnbucketed(client::Client& client, client::Cancellation* cancel,
                           std::vector<Bucket>& buckets) {
  ASSIGN_OR_RETURN(bool is_used, HasUnbucketed(client, cancel));
  absl::StatusOr<Bucket> record = Buckets(client, cancel).FindCurrent(kUnbucketed);
  if (!is_used && client::IsUnreadableRecord(record.status())) return absl::OkStatus();
  RETURN_IF_ERROR(record.status());
  const std::vector<uint64_t> ids =
      ParseReplication(record->replication).value_or(Replication()).Ids();
  if (!is_used && !ids.empty()) {  // the deletion of the last one may be pending
    ASSIGN_OR_RETURN(const auto backlogs, client::History(client, cancel).Backlog(ids));
    is_used = absl::c_any_of(backlogs, [](const auto& one) { return one.second.sum.keys() > 0; });
  }
  if (is_used) buckets.push_back(*std::move(record));
  return absl::OkStatus();
}

ReplicationProgress ProgressOf(const BoundTarget& bound, const client::TargetBacklog& backlog) {
  ReplicationProgress progress;
  progress.set_bucket(bound.bucket.name);
  progress.set_destination(bound.target.destination);
  progress.set_remote_bucket(bound.target.remote_bucket);
  if (backlog.complete_unix_ms.has_value() && bound.target.refiltered_unix_ms == 0)
    progress.set_complete_unix_ms(*backlog.complete_unix_ms);
  progress.set_pending_keys(backlog.sum.keys());
  progress.set_pending_bytes(backlog.sum.bytes());
  progress.set_failing_keys(backlog.sum.failing_keys());
  progress.set_oldest_unix_ms(backlog.sum.oldest_unix_ms());
  progress.set_state(bound.target.paused()              ? "paused"
                     : progress.failing_keys() > 0      ? "failing"
                     : !progress.has_complete_unix_ms() ? "first_copy"
                     : progress.pending_keys() > 0      ? "pending"
                                                        : "complete");
  return progress;
}

}  // namespace

std::string BoundTarget::Name() const {
  return absl::StrCat(bucket.name, " -> ", target.destination, "/", target.remote_bucket);
}

absl::StatusOr<BoundTargets> FindTargets(client::Client& client, const TargetSelection& selection,
                                         client::Cancellation* cancel) {
  BoundTargets found;
  ASSIGN_OR_RETURN(found.store_rules, LoadStoreRules(client, cancel));
  std::vector<Bucket> buckets;
  if (selection.bucket.empty()) {
    Buckets records(client, cancel);
    ASSIGN_OR_RETURN(buckets, ListReplicable(records, found.store_rules));
    if (!found.store_rules.empty()) RETURN_IF_ERROR(AddUnbucketed(client, cancel, buckets));
  } else {
    ASSIGN_OR_RETURN(buckets.emplace_back(), Buckets(client, cancel).FindCurrent(selection.bucket));
  }
  for (const Bucket& bucket : buckets) {
    if (!bucket.view.empty()) continue;
    absl::StatusOr<Replication> replication = ParseReplication(bucket.replication);
    if (!replication.ok() || (bucket.generation == 0 && bucket.name != kUnbucketed)) {
      found.warnings.push_back(absl::StrCat("the record of bucket '", bucket.name, "' is damaged"));
      found.complete = false;
      continue;
    }
    FollowStoreRules(found.store_rules, bucket.name, *replication);
    for (ReplicationTarget& target : replication->targets) {
      if (!selection.Selects(target)) continue;
      if (!bucket.fork.empty()) {
        target.rules.clear();
        found.warnings.push_back(absl::StrCat("the fork '", bucket.name, "' is not replicated to '",
                                              target.destination, "' until it is detached"));
      }
      found.targets.push_back({bucket, std::move(target)});
      WarnOfIneffectiveRules(found.targets.back(), found.warnings);
    }
  }
  return found;
}

absl::StatusOr<ReplicationStatus> MeasureProgress(client::Client& client, const BoundTargets& found,
                                                  client::Cancellation* cancel) {
  std::map<uint64_t, client::TargetBacklog> backlogs;
  // First, because a repair makes a key pending before its difference is forgotten.
  const replication::CheckRecords check_records(client, cancel);
  std::map<std::string, replication::StoredCheck> checks;
  if (found.targets.size() == 1) {
    const std::string& uuid = found.targets.front().target.uuid;
    ASSIGN_OR_RETURN(checks[uuid], check_records.Read(uuid));
  } else if (!found.targets.empty()) {
    ASSIGN_OR_RETURN(checks, check_records.ReadAll());
  }
  if (absl::c_any_of(found.targets, [](const auto& bound) { return bound.target.id != 0; })) {
    ASSIGN_OR_RETURN(backlogs, client::History(client, cancel).Backlog({}));
  }
  bool is_unconfirmed = false;
  if (!found.targets.empty()) {
    ASSIGN_OR_RETURN(is_unconfirmed, NeedsConfirmation(client, cancel));
  }
  ReplicationStatus status;
  status.set_unix_ms(absl::ToUnixMillis(RealClock().WallNow()));
  status.mutable_warnings()->Add(found.warnings.begin(), found.warnings.end());
  bool all_complete = found.complete;
  uint64_t complete_unix_ms = std::numeric_limits<uint64_t>::max();
  for (const BoundTarget& bound : found.targets) {
    if (bound.target.rules.empty()) continue;
    ReplicationProgress& progress = *status.add_targets() =
        ProgressOf(bound, backlogs[bound.target.id]);
    replication::CheckState& check = checks[bound.target.uuid].state;
    if (is_unconfirmed) {
      check.Bind(bound.target.id);
      check.Suspect();
    }
    replication::AddCheck(check, bound.target.id, progress);
    all_complete = all_complete && progress.has_complete_unix_ms();
    complete_unix_ms = std::min(complete_unix_ms, progress.complete_unix_ms());
    status.set_pending_keys(status.pending_keys() + progress.pending_keys());
    status.set_pending_bytes(status.pending_bytes() + progress.pending_bytes());
    status.set_failing_keys(status.failing_keys() + progress.failing_keys());
  }
  if (all_complete && !status.targets().empty()) status.set_complete_unix_ms(complete_unix_ms);
  return status;
}

absl::Status SuspectAllCopies(client::Client& client, client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const BoundTargets found, FindTargets(client, {}, cancel));
  const replication::CheckRecords records(client, cancel);
  for (const BoundTarget& bound : found.targets) {
    if (bound.target.id == 0) continue;
    RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
      ASSIGN_OR_RETURN(replication::StoredCheck check, records.Read(bound.target.uuid));
      check.state.Bind(bound.target.id);
      check.state.Suspect();
      return records.Write(bound.target.uuid, check);
    }));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<ReplicationStatus>> MeasureAllProgress(client::Client& client,
                                                                    client::Cancellation* cancel) {
  // With a short timeout, so that a store that does not respond is not asked for the records.
  const auto groups = client::AskAllShards<v1::GetReplicationBacklogResponse>(
      client.metadata(), v1::GetReplicationBacklogRequest(),
      {cancel, client::RetryLimits{.total = absl::Seconds(10)}});
  RETURN_IF_ERROR(groups.status());
  if (absl::c_all_of(*groups, [](const auto& group) { return group.backlogs().empty(); })) {
    ASSIGN_OR_RETURN(const std::vector<StoreRule> rules, LoadStoreRules(client, cancel));
    if (rules.empty()) {
      ReplicationStatus of_copy;
      RETURN_IF_ERROR(AddCopySources(client, of_copy, cancel));
      if (of_copy.sources().empty() && of_copy.retained_objects() == 0) return std::nullopt;
      of_copy.set_unix_ms(absl::ToUnixMillis(RealClock().WallNow()));
      return std::optional(std::move(of_copy));
    }
  }
  ASSIGN_OR_RETURN(const BoundTargets found, FindTargets(client, {}, cancel));
  ASSIGN_OR_RETURN(ReplicationStatus status, MeasureProgress(client, found, cancel));
  RETURN_IF_ERROR(AddCopySources(client, status, cancel));
  return std::optional(std::move(status));
}

// The status of a store as the copy of others.

namespace {

constexpr uint64_t kSourceSilentMs = 300'000;

v1::admin::CopySource SourceMessage(const SourceReport& report, uint64_t now_unix_ms) {
  v1::admin::CopySource source;
  source.set_cluster_id(report.cluster_id);
  source.set_name(report.name);
  if (report.bucket != kUnbucketed) {
    source.set_bucket(report.bucket);
    source.set_source_bucket(report.source_bucket);
  }
  if (report.complete_unix_ms != 0) source.set_complete_unix_ms(report.complete_unix_ms);
  source.set_reported_unix_ms(report.reported_unix_ms);
  const bool is_silent = report.reported_unix_ms + kSourceSilentMs < now_unix_ms;
  source.set_state(report.ended ? "ended" : is_silent ? "silent" : "receiving");
  source.set_partial(report.partial);
  return source;
}

absl::Status AddRetained(client::Client& client, v1::admin::ReplicationStatus& status,
                         client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto groups,
                   client::AskAllShards<v1::GetHistoryResponse>(
                       client.metadata(), v1::GetHistoryRequest(), {cancel, {}}));
  for (const v1::GetHistoryResponse& group : groups) {
    status.set_retained_objects(status.retained_objects() + group.retained_entries());
    status.set_retained_bytes(status.retained_bytes() + group.retained_bytes());
  }
  return absl::OkStatus();
}

constexpr absl::Duration kProgressInterval = absl::Seconds(5);

void CollectSources(const v1::admin::ReplicationStatus& status, metrics::Samples& samples) {
  for (const v1::admin::CopySource& source : status.sources()) {
    const metrics::Labels labels = {{"source", source.cluster_id()},
                                    {"source_bucket", source.source_bucket()},
                                    {"bucket", source.bucket()}};
    if (source.has_complete_unix_ms()) {
      samples.Gauge("ballast_copy_complete_timestamp_seconds",
                    "Every change of the source up to this Unix time has arrived here.",
                    static_cast<double>(source.complete_unix_ms()) / 1000, labels);
    }
    samples.Gauge("ballast_copy_source_silent", "1 if the source has stopped reporting.",
                  source.state() == "silent" ? 1 : 0, labels);
  }
  if (status.sources().empty() && status.retained_objects() == 0) return;
  samples.Gauge("ballast_copy_retained_bytes", "Size of the objects that sources have deleted.",
                status.retained_bytes(), {});
}

}  // namespace

absl::Status AddCopySources(client::Client& client, v1::admin::ReplicationStatus& status,
                            client::Cancellation* cancel) {
  const absl::StatusOr<bool> promoted = IsPromotedCopy(client, cancel);
  if (!client::IsUnreadableRecord(promoted.status())) RETURN_IF_ERROR(promoted.status());
  status.set_promoted(promoted.value_or(false));
  ASSIGN_OR_RETURN(const std::vector<SourceReport> reports, ReadSourceReports(client, cancel));
  const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  std::map<std::string, uint64_t> of_all;  // by cluster; their reports come first
  for (const SourceReport& report : reports) {
    if (report.bucket == kUnbucketed) {
      of_all[report.cluster_id] = report.measured_unix_ms;
      if (status.promoted()) continue;
    } else {
      // A rule for all buckets has taken over the bucket's own.
      if (report.bucket == report.source_bucket &&
          of_all[report.cluster_id] > report.measured_unix_ms)
        continue;
      const absl::StatusOr<Bucket> bucket = Buckets(client, cancel).FindCurrent(report.bucket);
      if (absl::IsNotFound(bucket.status()) ||
          (bucket.ok() && bucket->created_unix_ms > report.reported_unix_ms)) {
        continue;
      }
    }
    *status.add_sources() = SourceMessage(report, now_unix_ms);
  }
  return AddRetained(client, status, cancel);
}

ProgressMetrics::ProgressMetrics(client::Client& client)
    : client_(client), source_([this](metrics::Samples& samples) { Collect(samples); }) {
  job_.Start({.name = "replication_metrics", .interval = kProgressInterval},
             [this] { return ResultOfRecordJob(Measure()); });
}

ProgressMetrics::~ProgressMetrics() {
  stop_.Cancel();
  job_.Stop();
}

absl::Status ProgressMetrics::Measure() {
  ASSIGN_OR_RETURN(const auto measured, MeasureAllProgress(client_, &stop_));
  const absl::MutexLock lock(&mu_);
  status_ = measured.value_or(v1::admin::ReplicationStatus());
  return absl::OkStatus();
}

void ProgressMetrics::Collect(metrics::Samples& samples) {
  const absl::MutexLock lock(&mu_);
  CollectSources(status_, samples);
  for (const v1::admin::ReplicationProgress& target : status_.targets()) {
    const metrics::Labels labels = {{"bucket", target.bucket()},
                                    {"destination", target.destination()},
                                    {"remote_bucket", target.remote_bucket()}};
    if (target.has_complete_unix_ms()) {
      samples.Gauge("ballast_replication_complete_timestamp_seconds",
                    "Every change up to this Unix time has arrived at the destination.",
                    static_cast<double>(target.complete_unix_ms()) / 1000, labels);
    }
    samples.Gauge("ballast_replication_first_copy",
                  "1 until the objects from before the rule have arrived.",
                  target.has_complete_unix_ms() ? 0 : 1, labels);
    samples.Gauge("ballast_replication_pending_keys", "Keys with undelivered changes.",
                  target.pending_keys(), labels);
    samples.Gauge("ballast_replication_pending_bytes", "Size of the undelivered versions.",
                  target.pending_bytes(), labels);
    samples.Gauge("ballast_replication_failing_keys", "Pending keys whose last attempt failed.",
                  target.failing_keys(), labels);
    const v1::admin::CopyCheck& check = target.check();
    samples.Gauge("ballast_replication_check_timestamp_seconds",
                  "When the last check of the copy ended; 0 before the first.",
                  static_cast<double>(check.finished_unix_ms()) / 1000, labels);
    samples.Gauge("ballast_replication_check_differing_keys",
                  "Keys that differ at the destination and were not repaired.",
                  check.differing_keys(), labels);
    samples.Gauge("ballast_replication_check_repairs",
                  "Keys or buckets that the last and the running check have sent again.",
                  check.repaired_keys() + (check.lost_bucket() ? 1 : 0), labels);
    samples.Gauge("ballast_replication_check_failures", "Failed attempts of the check in a row.",
                  check.failures(), labels);
  }
}

}  // namespace ballast::s3
