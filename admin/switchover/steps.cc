// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/steps.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "admin/standby/entries.h"
#include "admin/standby/progress.h"
#include "admin/switchover/link.h"
#include "admin/switchover/unsent.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/integration_rules.h"
#include "catalog/config/standby_role.h"
#include "catalog/records/write_fence.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "common/types/objects/buckets.h"
#include "replication/progress.h"

namespace ballast::admin::switchover {
namespace {

// Writes are paused only once the copy lags by less than this.
constexpr absl::Duration kLagBeforePauseMax = absl::Seconds(3);
constexpr int kLagRoundsMax = 5;
// Half of the time for which writes may be refused; the promotion gets the rest.
constexpr absl::Duration kDrainTimeout = absl::Seconds(5);
constexpr absl::Duration kYieldTimeout = absl::Seconds(20);
constexpr size_t kPeerIdBytesMax = 128;

absl::Status DiscardProgress(const api::SwitchProgress&) { return absl::OkStatus(); }

// A shard takes the keys of a bucket without rules for those of kUnbucketed.
absl::Status GiveAllBucketsRules(Session& session) {
  s3::Buckets buckets(session.call.client);
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> all, buckets.List());
  for (const s3::Bucket& bucket : all) {
    if (!bucket.view.empty() || bucket.generation == 0 ||
        (!bucket.replication.empty() && !bucket.rules_pending))
      continue;
    RETURN_IF_ERROR(session.lease.Renew());
    absl::Status status = s3::ChangeReplication(
        buckets, bucket.name, [](const s3::Bucket&, s3::Replication&) { return absl::OkStatus(); });
    if (!status.ok() && !absl::IsNotFound(status)) return status;
  }
  return absl::OkStatus();
}

absl::Status Fence(Session& session, v1::WriteFence::State state, const api::SwitchRule& rule) {
  v1::WriteFence fence;
  fence.set_state(state);
  const auto other = s3::Destinations(session.call.client).Describe(session.record.destination());
  if (other.ok()) fence.set_other_store(other->url);
  *fence.mutable_open_buckets() = rule.excluded_buckets();
  if (absl::c_linear_search(rule.excluded_buckets(), kUnbucketed))
    RETURN_IF_ERROR(GiveAllBucketsRules(session));
  RETURN_IF_ERROR(session.lease.Renew());
  return client::SetWriteFence(session.call.client, fence);
}

absl::Status Lift(Session& session) {
  RETURN_IF_ERROR(session.lease.Renew());
  return client::SetWriteFence(session.call.client, {});
}

absl::Status FenceByRule(Session& session, v1::WriteFence::State state) {
  ASSIGN_OR_RETURN(const auto rule, ReadRule(session.call, session.record.destination()));
  return Fence(session, state, rule.value_or(session.record.rule()));
}

absl::Status TooSlow() {
  return absl::OutOfRangeError(
      "the copy does not catch up within a few seconds, so writes continue where they were; "
      "reduce the load or raise the destination's --bandwidth");
}

absl::Status AwaitShortLag(Session& session) {
  for (int round = 0; round < kLagRoundsMax; ++round) {
    const SteadyTime begun = RealClock().SteadyNow();
    RETURN_IF_ERROR(AwaitChanges(session, absl::InfiniteDuration()).status());
    if (RealClock().SteadyNow() - begun < kLagBeforePauseMax) return absl::OkStatus();
  }
  return TooSlow();
}

absl::Status Release(Session& session) {
  RETURN_IF_ERROR(AwaitShortLag(session));
  session.record.set_phase(Record::PHASE_PAUSED);
  RETURN_IF_ERROR(session.Save());
  const SteadyTime paused = RealClock().SteadyNow();
  absl::Status status = [&]() -> absl::Status {
    RETURN_IF_ERROR(FenceByRule(session, v1::WriteFence::STATE_SWITCHING));
    ASSIGN_OR_RETURN(const bool drained, AwaitChanges(session, kDrainTimeout));
    if (!drained) return TooSlow();
    api::SwitchProgress progress;
    progress.set_refused_ms(absl::ToInt64Milliseconds(RealClock().SteadyNow() - paused) + 1);
    return session.report(progress);
  }();
  if (status.ok()) return status;
  RETURN_IF_ERROR(Lift(session));
  session.record.set_phase(Record::PHASE_READY);
  RETURN_IF_ERROR(session.Save());
  return status;
}

absl::Status Retire(Session& session) {
  RETURN_IF_ERROR(StopRule(session));
  return CallHere<api::DemoteCopyResponse>(session.call, api::DemoteCopyRequest()).status();
}

absl::Status Rejoin(Session& session) {
  Record& record = session.record;
  RETURN_IF_ERROR(FenceByRule(session, v1::WriteFence::STATE_MOVED));
  RETURN_IF_ERROR(Retire(session));
  absl::Status status = SetAsideUnsentWrites(
      session.call, record.peer(), record.rule(), /*dry_run=*/false,
      [&](const api::SwitchProgress& progress) -> absl::Status {
        record.set_unsent_writes(record.unsent_writes() + progress.unsent_size());
        for (const auto& write : progress.unsent()) {
          LogWarning("replication.unsent_write", {{"key", write.key()}, {"id", write.id()}});
        }
        if (!progress.unsent().empty()) RETURN_IF_ERROR(session.report(progress));
        return session.KeepAlive();
      });
  status.Update(session.Save());
  return status;
}

// Locked unsent versions could reach the peer before the first transfer of settings, while its policy
// still publishes the bucket. To receive any settings for a bucket takes its policy out of force.
absl::Status WithdrawPeersPolicies(Session& session) {
  Call& call = session.call;
  ASSIGN_OR_RETURN(const auto rule, ReadRule(call, session.record.destination()));
  if (rule.has_value()) return absl::OkStatus();  // an interrupted call has done this
  ASSIGN_OR_RETURN(const standby::Entries entries, standby::ReadEntries(call.client));
  for (const auto& [name, entry] : entries) {
    if (!entry.bucket.has_value() || !entry.other_policies.contains(call.cluster_id())) continue;
    ASSIGN_OR_RETURN(const s3::Destination peer,
                     s3::Destinations(call.client).Open(session.record.destination()));
    api::ReceiveSettingsRequest request;
    request.set_source(peer.SourceId(call.cluster_id()));
    request.mutable_position()->set_count(1);
    *request.add_buckets() = *entry.bucket;
    // This range disables the users' keys, also those of the bucket's owner, until that transfer.
    *request.mutable_after() = standby::EntryMessage({standby::Kind::kKey, ""});
    *request.mutable_through() = standby::EntryMessage({standby::Kind::kBucket, ""});
    RETURN_IF_ERROR(session.lease.Renew());
    RETURN_IF_ERROR(Peer(peer, call.cancel).Send(request));
  }
  return absl::OkStatus();
}

// The fence keeps writes out until the rule records them.
absl::Status Promote(Session& session, const api::SwitchRule& rule) {
  session.record.set_phase(Record::PHASE_PROMOTING);
  *session.record.mutable_own_buckets() = rule.excluded_buckets();
  RETURN_IF_ERROR(session.Save());
  RETURN_IF_ERROR(Fence(session, v1::WriteFence::STATE_SWITCHING, rule));
  RETURN_IF_ERROR(RemoveLinkKey(session.call, session.record.peer()));
  RETURN_IF_ERROR(WithdrawPeersPolicies(session));
  ASSIGN_OR_RETURN(const api::SwitchProgress progress,
                   PromoteHere(session.call, /*dry_run=*/false));
  RETURN_IF_ERROR(StartRule(session, rule));
  RETURN_IF_ERROR(Lift(session));
  session.report(progress).IgnoreError();  // the step is done, even if its caller has left
  return absl::OkStatus();
}

bool IsStepAllowed(const StepRequest& request, const Record& record) {
  const Record::Phase phase = record.phase();
  const bool is_peer = record.peer() == request.peer();
  const bool is_idle = phase == Record::PHASE_UNSPECIFIED || phase == Record::PHASE_STANDBY;
  switch (request.step()) {
    case StepRequest::STEP_BEGIN:
    case StepRequest::STEP_CONNECT:
      return is_peer || is_idle;
    case StepRequest::STEP_YIELD:
      return HoldsWrites(record);
    case StepRequest::STEP_REJOIN:
      return is_peer && phase == Record::PHASE_REPLACED;
    case StepRequest::STEP_REVERSE:
    case StepRequest::STEP_CATCH_UP:
      return is_peer && phase <= Record::PHASE_READY;
    case StepRequest::STEP_REOPEN:
      return is_peer && HoldsWrites(record);
    case StepRequest::STEP_RELEASE:
      return is_peer && phase == Record::PHASE_READY;
    case StepRequest::STEP_RETIRE:
      return is_peer && phase == Record::PHASE_RELEASED;
    case StepRequest::STEP_PROMOTE:
      return is_peer && (is_idle || phase == Record::PHASE_PROMOTING);
    case StepRequest::STEP_STAND_BY:
      return is_peer && phase == Record::PHASE_RETIRED;
    case StepRequest::STEP_END:
      return is_peer;
    default:
      return false;
  }
}

absl::Status PerformStep(Session& session, const StepRequest& request) {
  Record& record = session.record;
  switch (request.step()) {
    case StepRequest::STEP_BEGIN:
      record.set_destination(request.destination());
      record.set_url(request.url());
      record.set_authorities(request.authorities());
      return absl::OkStatus();
    case StepRequest::STEP_CONNECT:
      return Connect(session.call, request, record);
    case StepRequest::STEP_YIELD:
      record.set_destination(request.destination());
      RETURN_IF_ERROR(FenceByRule(session, v1::WriteFence::STATE_MOVED));
      ApplyStep(request, record);  // without the rule, nothing would repeat this step
      return StopRule(session);
    case StepRequest::STEP_REJOIN:
      return Rejoin(session);
    case StepRequest::STEP_REVERSE:
      return StartRule(session, request.rule());
    case StepRequest::STEP_CATCH_UP:
      return CatchUp(session, request);
    case StepRequest::STEP_RELEASE:
      return Release(session);
    case StepRequest::STEP_REOPEN:
      return Lift(session);
    case StepRequest::STEP_RETIRE:
      return Retire(session);
    case StepRequest::STEP_PROMOTE:
      return Promote(session, request.rule());
    case StepRequest::STEP_STAND_BY:
      RETURN_IF_ERROR(FenceByRule(session, v1::WriteFence::STATE_MOVED));
      return record.command().empty() ? Disconnect(session.call, record) : absl::OkStatus();
    default:
      if (HoldsWrites(record)) RETURN_IF_ERROR(RemoveLinkKey(session.call, record.peer()));
      return Disconnect(session.call, record);
  }
}

}  // namespace

absl::Status RunStep(Call& call, const StepRequest& request, Report report) {
  if (request.peer().empty() || request.peer() == call.cluster_id() ||
      !client::IsOneLine(request.peer(), kPeerIdBytesMax)) {
    return absl::InvalidArgumentError("'peer' must be the id of another cluster");
  }
  if (request.dry_run()) {
    if (request.step() == StepRequest::STEP_REVERSE) return ReportSettings(call, report);
    ASSIGN_OR_RETURN(Record record, ReadRecord(call.client, &call.cancel));
    return Connect(call, request, record);
  }
  return WithSession(call, request.revision(), report, [&](Session& session) -> absl::Status {
    if (!IsStepAllowed(request, session.record)) {
      return absl::FailedPreconditionError("the state of the switch does not allow this step");
    }
    RETURN_IF_ERROR(PerformStep(session, request));
    ApplyStep(request, session.record);
    return absl::OkStatus();
  });
}

absl::StatusOr<api::SwitchProgress> PromoteHere(Call& call, bool dry_run) {
  api::PromoteCopyRequest request;
  request.set_dry_run(dry_run);
  ASSIGN_OR_RETURN(const auto response, CallHere<api::PromoteCopyResponse>(call, request));
  api::SwitchProgress progress;
  *progress.mutable_warnings() = response.warnings();
  for (const api::StandbyEntry& change : response.changes()) {
    progress.add_changes(absl::StrCat(change.kind(), " ", change.name(), " ", change.detail()));
  }
  return progress;
}

absl::Status YieldIfReplaced(client::Client& client, const std::string& destination,
                             client::Cancellation& patience, client::Cancellation& cancel) {
  // First, so that a late response cannot undo a return.
  ASSIGN_OR_RETURN(const Record record, ReadRecord(client, &patience));
  if (!HoldsWrites(record)) return absl::OkStatus();
  Call call{client, cancel, kYieldTimeout, {}};
  ASSIGN_OR_RETURN(const s3::Destination opened, s3::Destinations(client).Unseal(destination));
  ASSIGN_OR_RETURN(const api::SwitchState other, Peer(opened, patience).State(/*brief=*/true));
  if (!HasReplaced(other, call.cluster_id())) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto rule, ReadRule(call, destination));
  if (!rule.has_value()) return absl::OkStatus();
  StepRequest request;
  request.set_step(StepRequest::STEP_YIELD);
  request.set_revision(record.revision());
  request.set_peer(other.cluster_id());
  request.set_destination(destination);
  if (record.command() == kReturn) request.set_command(kReturn);
  RETURN_IF_ERROR(RunStep(call, request, DiscardProgress));
  LogWarning("replication.replaced", {{"destination", destination}});
  return s3::RefreshReplaced(client, &cancel);
}

absl::Status OpenAfterPromotion(Call& call) {
  ASSIGN_OR_RETURN(const Record record, ReadRecord(call.client, &call.cancel));
  if (record.phase() != Record::PHASE_STANDBY && record.phase() != Record::PHASE_REPLACED)
    return absl::OkStatus();
  return WithSession(call, record.revision(), DiscardProgress, [](Session& session) {
    session.record.clear_phase();
    session.record.clear_command();
    return Lift(session);
  });
}

namespace {

constexpr uint32_t kChangesPollMs = 1000;
// Keys can fail until the peer has received the settings.
constexpr absl::Duration kObstacleTimeout = absl::Seconds(30);
// Longer than the delay between two attempts to send the settings.
constexpr absl::Duration kArrivalTimeout = absl::Seconds(15);
constexpr absl::Duration kArrivalPoll = absl::Milliseconds(200);

absl::Status IncompleteCopy(const std::string& reason, const char* command) {
  return absl::FailedPreconditionError(
      absl::StrCat("the copy is incomplete: ", PrintableText(reason), "; see 'ballast replicate ",
                   command, "'"));
}

absl::StatusOr<api::ReplicationStatus> StatusWithErrors(Call& call,
                                                        const std::string& destination) {
  api::GetReplicationRequest request;
  request.set_with_errors(true);
  request.set_destination(destination);
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   s3::FindTargets(call.client, {.destination = destination}));
  // The method takes a store without replicated buckets for one without a rule.
  if (absl::c_all_of(found.targets, [](const auto& one) { return one.target.rules.empty(); })) {
    api::ReplicationStatus status;
    RETURN_IF_ERROR(standby::AddProgress(call.client, destination, 0, status).status());
    return status;
  }
  return CallHere<api::ReplicationStatus>(call, request);
}

// Whether something has yet to arrive, or has failed and will be tried again.
bool IsStillArriving(const api::ReplicationStatus& status) {
  const auto has_keys_left = [](const api::ReplicationProgress& target) {
    return target.state() == "first_copy" || target.state() == "failing" ||
           !target.destination_error().empty();
  };
  const auto has_settings_left = [](const api::SettingsProgress& settings) {
    return settings.state() == "pending" || settings.state() == "failing";
  };
  return absl::c_any_of(status.targets(), has_keys_left) ||
         absl::c_any_of(status.settings(), has_settings_left);
}

// A new bucket takes a moment to reach the copy, and an error stays until the next attempt.
absl::StatusOr<api::ReplicationStatus> AwaitArrivals(Call& call, const std::string& destination,
                                                     Report report) {
  const SteadyTime end = RealClock().SteadyNow() + std::min(call.timeout / 2, kArrivalTimeout);
  while (true) {
    ASSIGN_OR_RETURN(api::ReplicationStatus status, StatusWithErrors(call, destination));
    if (!IsStillArriving(status) || RealClock().SteadyNow() >= end) return status;
    RETURN_IF_ERROR(report(api::SwitchProgress()));
    if (call.cancel.WaitFor(kArrivalPoll)) return absl::CancelledError("interrupted");
  }
}

// What cannot be repaired is mostly an older version that the peer had deleted. It stays in this store.
absl::Status RepairCopy(Session& session) {
  api::VerifyReplicationRequest request;
  request.set_destination(session.record.destination());
  request.set_repair(true);
  request.set_keep_complete(true);
  return FollowHere<api::VerifyReplicationResponse>(
      session.call, request, [&](const api::VerifyReplicationResponse& one) {
        const uint64_t left = one.missing_keys() + one.different_keys() - one.repaired_keys();
        if (!one.done() || left == 0) return session.KeepAlive();
        return Warn(
            session.report,
            absl::StrCat(
                "bucket '", one.bucket(), "': ", left,
                " key(s) have versions that cannot be sent back; they stay in the other store"));
      });
}

}  // namespace

absl::Status CheckCopy(Call& call, const std::string& destination, Report report) {
  ASSIGN_OR_RETURN(const api::ReplicationStatus status, AwaitArrivals(call, destination, report));
  if (const std::string obstacle = ObstacleOf(status); !obstacle.empty())
    return IncompleteCopy(obstacle, "status");
  for (const api::SettingsProgress& settings : status.settings()) {
    for (const std::string& warning : settings.warnings()) {
      // PlanWarnings has the current state of these.
      if (!absl::StrContains(warning, s3::config::kLacksIntegrations))
        RETURN_IF_ERROR(Warn(report, warning));
    }
  }
  if (status.targets().empty()) return absl::OkStatus();
  if (!status.has_complete_unix_ms())
    return IncompleteCopy("the first copy or a repair is still running", "wait");
  api::VerifyReplicationRequest request;
  request.set_destination(destination);
  request.set_keep_complete(true);  // a refused switch changes nothing
  return FollowHere<api::VerifyReplicationResponse>(
      call, request, [&](const api::VerifyReplicationResponse& one) {
        for (const auto& difference : one.differences()) {
          if (difference.kind() == "extra") continue;
          return IncompleteCopy(
              absl::StrCat(one.bucket(), "/", difference.key(), ": ", difference.detail()),
              "verify --repair");
        }
        return report(api::SwitchProgress());
      });
}

absl::StatusOr<bool> AwaitChanges(Session& session, absl::Duration limit) {
  const SteadyTime begun = RealClock().SteadyNow();
  SteadyTime unobstructed = begun;
  api::WaitForReplicationRequest request;
  request.set_destination(session.record.destination());
  request.set_wait_ms(kChangesPollMs);
  request.set_skip_description(true);
  while (RealClock().SteadyNow() - begun < limit) {
    ASSIGN_OR_RETURN(const auto response,
                     CallHere<api::WaitForReplicationResponse>(session.call, request));
    if (response.complete()) return true;
    request.set_unix_ms(response.unix_ms());
    RETURN_IF_ERROR(session.KeepAlive());
    if (limit != absl::InfiniteDuration()) continue;  // the errors can take seconds
    ASSIGN_OR_RETURN(const auto status, StatusWithErrors(session.call, request.destination()));
    const std::string obstacle = ObstacleOf(status);
    if (obstacle.empty()) {
      unobstructed = RealClock().SteadyNow();
    } else if (RealClock().SteadyNow() - unobstructed >
               std::min(session.call.timeout, kObstacleTimeout)) {
      return IncompleteCopy(obstacle, "status");
    }
  }
  return false;
}

absl::Status CatchUp(Session& session, const StepRequest& request) {
  RETURN_IF_ERROR(AwaitChanges(session, absl::InfiniteDuration()).status());
  api::PruneCopyRequest prune;
  prune.set_destination(session.record.destination());
  RETURN_IF_ERROR(FollowHere<api::PruneCopyResponse>(
      session.call, prune, [&](const api::PruneCopyResponse& one) {
        if (!one.done() || one.locked_keys() == 0) return session.KeepAlive();
        return Warn(session.report, absl::StrCat("bucket '", one.bucket(),
                                                 "': locks keep deleted or unsent versions of ",
                                                 one.locked_keys(), " key(s)"));
      }));
  // A switch has compared the stores before its first change.
  if (request.command() != kReturn) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto status, StatusWithErrors(session.call, prune.destination()));
  return status.targets().empty() ? absl::OkStatus() : RepairCopy(session);
}

}  // namespace ballast::admin::switchover
