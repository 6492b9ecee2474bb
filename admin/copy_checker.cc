// SPDX-License-Identifier: Apache-2.0
#include "admin/copy_checker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "admin/standby/transfer.h"
#include "catalog/records/job_reports.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "replication/check/copy_comparison.h"

namespace ballast::admin {
namespace {

constexpr char kCheckUsageDirectory[] = "s3/checks/destinations";
constexpr absl::Duration kCheckPoll = absl::Seconds(5);  // for changed destinations
constexpr absl::Duration kCheckRoundMax = absl::Minutes(5);
constexpr absl::Duration kWatchInterval = absl::Minutes(1);
constexpr absl::Duration kCheckPauseMin = absl::Milliseconds(200);

uint64_t CheckerTimeMs() { return absl::ToUnixMillis(RealClock().WallNow()); }

uint64_t NumberIn(standby::Lease& lease, const char* name) {
  const auto found = lease.content().find(name);
  return found != lease.content().end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
}

replication::CheckUsage CurrentUsage(standby::Lease& lease, const s3::CheckBudget& budget) {
  return replication::AdvanceUsage(
      {NumberIn(lease, "since_unix_ms"), NumberIn(lease, "requests"), NumberIn(lease, "bytes")},
      budget, CheckerTimeMs());
}

standby::Lease& WithUsage(standby::Lease& lease, const replication::CheckUsage& usage) {
  lease.content()["since_unix_ms"] = usage.since_unix_ms;
  lease.content()["requests"] = usage.requests;
  lease.content()["bytes"] = usage.bytes;
  return lease;
}

// Another endpoint or a verification was faster.
absl::Status IgnoreLostRace(const absl::Status& status) {
  return absl::IsNotFound(status) || ReasonOf(status) == v1::REASON_GENERATION_MISMATCH
             ? absl::OkStatus()
             : status;
}

}  // namespace

CopyChecker::CopyChecker(client::Client& client, s3::KeyRingStore& ring)
    : client_(client), ring_(ring), records_(client, &stop_) {
  job_.Start({.name = "replication_check", .interval = kCheckPoll, .first_delay = kCheckPoll},
             [this] { return Poll(); });
}

CopyChecker::~CopyChecker() {
  stop_.Cancel();
  job_.Stop();
}

// A failure of a destination is none of the job: the target's record has it, and the status shows it.
JobResult CopyChecker::Poll() {
  const auto listed = client::Records(client_, "s3/destinations").List(&stop_);
  // An endpoint with a client's certificate leaves replication to the others.
  if (absl::IsPermissionDenied(listed.status())) return {absl::OkStatus(), kCheckRoundMax};
  if (!listed.ok()) return listed.status();
  std::map<std::string, uint64_t> generations;
  for (const auto& [name, record] : *listed) generations[name] = record.generation();
  const bool changed = std::exchange(generations_, generations) != generations;
  if (!changed && generations.empty()) {
    // A listing asks every group, and more groups mean more endpoints.
    const auto groups = client_.metadata().routing().Groups();
    return {absl::OkStatus(), kCheckPoll * (groups.ok() ? std::ssize(*groups) : 1)};
  }
  if (changed || RealClock().SteadyNow() >= next_round_) {
    next_round_ = RealClock().SteadyNow() + kCheckRoundMax;
    if (const absl::Status status = CheckAll(); !status.ok()) {
      next_round_ = {};
      return s3::ResultOfRecordJob(status);
    }
  }
  return {absl::OkStatus(),
          std::clamp(next_round_ - RealClock().SteadyNow(), kCheckPauseMin, kCheckPoll)};
}

absl::Status CopyChecker::CheckAll() {
  // In this order, a record without a target is obsolete.
  ASSIGN_OR_RETURN(Checks checks, records_.ReadAll());
  ASSIGN_OR_RETURN(const s3::BoundTargets found, s3::FindTargets(client_, {}, &stop_));
  std::set<std::string> used;
  absl::Status status;
  for (const auto& [name, generation] : generations_) {
    const absl::StatusOr<s3::Destination> destination = s3::Destinations(client_).Open(name);
    const bool is_off = destination.ok() && destination->check.interval_ms == 0;
    std::vector<const s3::BoundTarget*> targets;
    for (const s3::BoundTarget& bound : found.targets) {
      if (bound.target.destination != name || bound.target.id == 0) continue;
      // Forgetting a difference would make the copy count as complete.
      const auto known = checks.find(bound.target.uuid);
      if (!is_off || (known != checks.end() &&
                      (known->second.state.DifferingKeys() > 0 || known->second.state.suspected))) {
        used.insert(bound.target.uuid);
      }
      if (!bound.target.paused()) targets.push_back(&bound);
    }
    if (is_off || (!destination.ok() && targets.empty())) continue;
    if (destination.ok()) status.Update(WatchDestination(*destination, targets, checks));
    status.Update(destination.ok() ? CheckDestination(*destination, std::move(targets), checks)
                                   : IgnoreLostRace(destination.status()));
  }
  for (const auto& [uuid, check] : checks) {
    if (!found.complete || used.contains(uuid)) continue;
    status.Update(IgnoreLostRace(records_.Remove(uuid, check)));
  }
  std::erase_if(leases_, [&](const auto& lease) {
    return !generations_.contains(lease.first) &&
           IgnoreLostRace(client::Records(client_, kCheckUsageDirectory).Remove(lease.first)).ok();
  });
  return status;
}

standby::Lease& CopyChecker::LeaseOf(const s3::Destination& destination) {
  return leases_.try_emplace(destination.name, client_, kCheckUsageDirectory, destination.name)
      .first->second;
}

absl::Status CopyChecker::WatchDestination(const s3::Destination& destination,
                                           std::vector<const s3::BoundTarget*> targets,
                                           Checks& checks) {
  const auto is_recent = [](uint64_t unix_ms) {
    const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(unix_ms));
    return absl::AbsDuration(RealClock().WallNow() - time) < kWatchInterval;
  };
  next_round_ = std::min(next_round_, RealClock().SteadyNow() + kWatchInterval);
  std::erase_if(targets, [&](auto* bound) { return is_recent(bound->target.since_unix_ms); });
  if (targets.empty()) return absl::OkStatus();
  standby::Lease& lease = LeaseOf(destination);
  RETURN_IF_ERROR(lease.Read(&stop_));
  if (is_recent(NumberIn(lease, "watched_unix_ms"))) return absl::OkStatus();
  if (const absl::Status held = lease.Acquire(); !held.ok())
    return absl::IsUnavailable(held) ? absl::OkStatus() : held;  // another endpoint has it
  lease.content()["watched_unix_ms"] = CheckerTimeMs();
  RETURN_IF_ERROR(lease.Release());
  RETURN_IF_ERROR(replication::WatchRemoteBuckets(client_, destination, targets, stop_));
  for (const s3::BoundTarget* bound : targets) {
    ASSIGN_OR_RETURN(checks[bound->target.uuid], records_.Read(bound->target.uuid));
  }
  return absl::OkStatus();
}

absl::Status CopyChecker::CheckDestination(const s3::Destination& destination,
                                           std::vector<const s3::BoundTarget*> targets,
                                           Checks& checks) {
  const s3::CheckBudget& budget = destination.check;
  next_round_ =
      std::min(next_round_, RealClock().SteadyNow() + absl::Milliseconds(budget.interval_ms / 2));
  const size_t target_count = targets.size();
  std::erase_if(targets, [&](const s3::BoundTarget* bound) {
    return !replication::IsCheckDue(checks[bound->target.uuid].state, budget,
                                    bound->target.since_unix_ms, CheckerTimeMs());
  });
  if (targets.empty()) return absl::OkStatus();
  absl::c_stable_sort(targets, [&](const s3::BoundTarget* a, const s3::BoundTarget* b) {
    return checks[a->target.uuid].state.worked_unix_ms <
           checks[b->target.uuid].state.worked_unix_ms;
  });
  standby::Lease& lease = LeaseOf(destination);
  RETURN_IF_ERROR(lease.Read(&stop_));
  if (CurrentUsage(lease, budget).requests >= budget.requests) return absl::OkStatus();
  absl::Status status = lease.Acquire();
  if (absl::IsUnavailable(status)) return absl::OkStatus();  // another endpoint has it
  RETURN_IF_ERROR(status);
  replication::CheckUsage usage = CurrentUsage(lease, budget);
  // Ends early, so that other destinations and changed settings get their turn.
  const SteadyTime end = RealClock().SteadyNow() + kCheckPoll;
  for (const s3::BoundTarget* bound : targets) {
    if (usage.requests >= budget.requests || RealClock().SteadyNow() >= end) break;
    status.Update(CheckTarget(destination, *bound, target_count, lease, usage));
  }
  if (stop_.cancelled()) return absl::OkStatus();  // the lease expires
  if (RealClock().SteadyNow() >= end) next_round_ = {};
  status.Update(WithUsage(lease, usage).Release());
  return status;
}

absl::Status CopyChecker::CheckTarget(const s3::Destination& destination,
                                      const s3::BoundTarget& bound, size_t target_count,
                                      standby::Lease& lease, replication::CheckUsage& usage) {
  ASSIGN_OR_RETURN(replication::StoredCheck check, records_.Read(bound.target.uuid));
  if (!replication::IsCheckDue(check.state, destination.check, bound.target.since_unix_ms,
                               CheckerTimeMs())) {
    return absl::OkStatus();
  }
  const std::string& cluster_id = client_.cluster().cluster_id();
  replication::RemoteLink link(destination, bound.target.remote_bucket,
                               BucketIdOf(cluster_id, bound.bucket.name), stop_);
  absl::Status held;
  const auto keep_alive = [&] {
    job_.NoteProgress();
    return held = WithUsage(lease, usage).Renew();
  };
  replication::CheckStep{{client_, ring_, bound.bucket, bound.target, link, stop_},
                         destination,
                         target_count,
                         check.state,
                         usage,
                         keep_alive,
                         [&] { return standby::CheckNotPromoted(link.store(), cluster_id); }}
      .Run();
  if (!held.ok() || stop_.cancelled()) return held;
  job_.NoteProgress();
  return IgnoreLostRace(records_.Write(bound.target.uuid, check));
}

}  // namespace ballast::admin
