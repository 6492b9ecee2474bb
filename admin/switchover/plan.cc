// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/plan.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/reports/replication_report.h"
#include "catalog/config/integration_rules.h"
#include "common/base/status_macros.h"
#include "common/types/objects/write_fence.h"

namespace ballast::admin::switchover {
namespace {

using Next = absl::StatusOr<std::optional<Action>>;

Next At(bool here, StepRequest::Step step) { return std::optional(Action{step, here}); }
Next Ending(const Stores& stores) {
  if (stores.here.record().command().empty()) return std::optional<Action>();
  return At(/*here=*/true, StepRequest::STEP_END);
}

bool IsPromoted(const api::SwitchState& store) {
  return store.promoted() && HoldsWrites(store.record());
}

const api::SwitchRule& LastRuleOf(const api::SwitchState& store) {
  return store.has_rule() ? store.rule() : store.record().rule();
}

absl::Status Unfinished() {
  return absl::FailedPreconditionError(
      "another switch is unfinished; 'ballast status' at both stores names the command that "
      "resumes it");
}

Next PlanCancel(const Stores& stores) {
  const Record& from = stores.from().record();
  if (stores.here.record().command().empty()) return Ending(stores);
  if (stores.here.record().command() != stores.command) return Unfinished();
  if (!HoldsWrites(from)) {
    return absl::FailedPreconditionError(
        "it is too late to cancel, because the writes have been handed over; run the command "
        "without --cancel. "
        "If one store is lost, run 'ballast replicate takeover' at the other");
  }
  if (from.phase() != Record::PHASE_UNSPECIFIED)
    return At(stores.outward(), StepRequest::STEP_REOPEN);
  if (stores.outward() && !stores.there.has_rule() &&
      stores.there.record().destination() == LinkName(stores.here.cluster_id())) {
    return At(/*here=*/false, StepRequest::STEP_END);
  }
  return Ending(stores);
}

absl::Status CheckOutward(const Stores& stores) {
  if (stores.there.promoted() || stores.here.record().phase() == Record::PHASE_REPLACED) {
    return absl::FailedPreconditionError(
        "the copy has been promoted already; to move the writes back here, run 'ballast replicate "
        "return'");
  }
  const Record::Phase phase = stores.there.record().phase();
  if (phase != Record::PHASE_UNSPECIFIED && phase != Record::PHASE_STANDBY) return Unfinished();
  if (stores.here.record().command() == kReturn) return Unfinished();
  if (!stores.here.has_rule() || stores.here.rule().only_new()) {
    return absl::FailedPreconditionError(
        "the copy is incomplete: a switch needs 'ballast replicate add --all', without --only-new");
  }
  return absl::OkStatus();
}

absl::Status CheckInward(const Stores& stores) {
  const Record& here = stores.here.record();
  if (here.phase() == Record::PHASE_STANDBY) return absl::OkStatus();
  if (!HoldsWrites(here) && here.phase() != Record::PHASE_REPLACED) return Unfinished();
  // `replicate promote` does not record whom it replaces.
  if (HasReplaced(stores.there, stores.here.cluster_id()) ||
      (stores.there.promoted() && stores.there.record().replaced().empty())) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError("the other store has not taken over from this one");
}

// A store gets back the rule that it had. Otherwise it sends what the other did, and keeps its own buckets to itself.
api::SwitchRule PlanRule(const api::SwitchState& sender, const api::SwitchState& receiver) {
  if (sender.record().has_rule()) return sender.record().rule();
  const api::SwitchRule& before = LastRuleOf(receiver);
  const auto& own = sender.promoted() ? sender.record().own_buckets() : sender.buckets();
  std::set<std::string> excluded(own.begin(), own.end());
  for (const std::string& bucket : receiver.buckets()) excluded.erase(bucket);
  excluded.insert(before.excluded_buckets().begin(), before.excluded_buckets().end());
  excluded.insert(before.unstarted_buckets().begin(), before.unstarted_buckets().end());
  api::SwitchRule rule;
  rule.set_permanent_deletes(before.permanent_deletes());
  rule.mutable_excluded_buckets()->Add(excluded.begin(), excluded.end());
  return rule;
}

Next PlanBeforeRelease(const Stores& stores) {
  const bool from = stores.outward();
  const Record& here = stores.here.record();
  if (!from && HoldsWrites(here) && !stores.there.promoted()) {
    return here.command() == kSwitch ? Next(Unfinished()) : Ending(stores);
  }
  // After a takeover here, the other store still names the switch before it.
  const bool is_other_replaced =
      stores.there.record().phase() == Record::PHASE_REPLACED ||
      (HasReplaced(stores.here, stores.there.cluster_id()) && stores.there.has_rule());
  if (is_other_replaced) {
    return absl::FailedPreconditionError(
        "this store has taken over from the other; run 'ballast replicate return' there");
  }
  RETURN_IF_ERROR(from ? CheckOutward(stores) : CheckInward(stores));
  // The fence would fail after the handover, when neither store accepts writes.
  if (PlanRule(stores.to(), stores.from()).excluded_buckets_size() > kFencedBucketsMax) {
    return absl::FailedPreconditionError(
        absl::StrCat("at most ", kFencedBucketsMax,
                     " buckets may be excluded from replication or exist only at the copy"));
  }
  if (here.command() != stores.command) return At(/*here=*/true, StepRequest::STEP_BEGIN);
  if (!from && here.phase() != Record::PHASE_STANDBY) {
    return At(/*here=*/true,
              HoldsWrites(here) ? StepRequest::STEP_YIELD : StepRequest::STEP_REJOIN);
  }
  const Record::Phase phase = stores.from().record().phase();
  if (phase == Record::PHASE_PAUSED) return At(from, StepRequest::STEP_REOPEN);
  if (!stores.from().has_rule()) return At(from, StepRequest::STEP_REVERSE);
  return At(from,
            phase == Record::PHASE_READY ? StepRequest::STEP_RELEASE : StepRequest::STEP_CATCH_UP);
}

const char* StepText(StepRequest::Step step) {
  switch (step) {
    case StepRequest::STEP_BEGIN:
      return "connect the stores in both directions";
    case StepRequest::STEP_YIELD:
      return "stop accepting writes";
    case StepRequest::STEP_REJOIN:
      return "set unsent writes aside, and become the copy";
    case StepRequest::STEP_REVERSE:
      return "start replicating";
    case StepRequest::STEP_CATCH_UP:
      return "send pending changes and deletions";
    case StepRequest::STEP_RELEASE:
      return "pause writes, and send the last changes";
    case StepRequest::STEP_REOPEN:
      return "accept writes again";
    case StepRequest::STEP_RETIRE:
      return "stop replicating, and demote";
    case StepRequest::STEP_PROMOTE:
      return "promote, start replicating, and accept writes";
    case StepRequest::STEP_STAND_BY:
      return "tell clients that the store has moved";
    default:
      return "clean up";
  }
}

}  // namespace

bool HoldsWrites(const Record& record) { return record.phase() <= Record::PHASE_PAUSED; }

bool HasReplaced(const api::SwitchState& store, const std::string& cluster_id) {
  return IsPromoted(store) && absl::c_linear_search(store.record().replaced(), cluster_id);
}

absl::StatusOr<std::optional<Action>> PlanNext(const Stores& stores, bool cancel) {
  if (cancel) return PlanCancel(stores);
  const Record& here = stores.here.record();
  if ((!here.command().empty() || !HoldsWrites(here)) && here.command() != kTakeover &&
      here.peer() != stores.there.cluster_id()) {
    return absl::FailedPreconditionError(
        "the destination is not the store with which the switch began");
  }
  if (here.command() == kTakeover || !stores.there.record().command().empty()) return Unfinished();
  const bool from = stores.outward();
  const Record& giver = stores.from().record();
  if (HoldsWrites(giver) || giver.phase() == Record::PHASE_REPLACED)
    return PlanBeforeRelease(stores);
  if (giver.peer() != stores.to().cluster_id()) {
    return absl::FailedPreconditionError("the other store has switched to a third one");
  }
  if (!here.command().empty() && here.command() != stores.command) return Unfinished();
  switch (giver.phase()) {
    case Record::PHASE_RELEASED:
      return At(from, StepRequest::STEP_RETIRE);
    case Record::PHASE_RETIRED:
      if (!IsPromoted(stores.to())) return At(!from, StepRequest::STEP_PROMOTE);
      if (!stores.to().has_rule()) return At(!from, StepRequest::STEP_REVERSE);
      return At(from, StepRequest::STEP_STAND_BY);
    case Record::PHASE_STANDBY:
      if (HoldsWrites(stores.to().record())) return Ending(stores);
      return absl::FailedPreconditionError(
          "neither store accepts writes; run 'ballast replicate takeover' at the one with the "
          "newer data");
    default:
      return Unfinished();
  }
}

absl::StatusOr<std::vector<Action>> PlanAll(Stores stores, bool cancel) {
  std::vector<Action> actions;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<Action> next, PlanNext(stores, cancel));
    if (!next.has_value()) return actions;
    actions.push_back(*next);
    ApplyAction(*next, stores);
  }
}

StepRequest RequestOf(const Stores& stores, const Action& action) {
  const api::SwitchState& own = action.here ? stores.here : stores.there;
  const api::SwitchState& peer = action.here ? stores.there : stores.here;
  StepRequest request;
  request.set_step(action.step);
  request.set_revision(own.record().revision());
  request.set_command(stores.command);
  request.set_peer(peer.cluster_id().empty() ? own.record().peer() : peer.cluster_id());
  if (action.step == StepRequest::STEP_REVERSE || action.step == StepRequest::STEP_PROMOTE) {
    *request.mutable_rule() = PlanRule(own, peer);
  }
  return request;
}

void ApplyStep(const StepRequest& request, Record& record) {
  record.set_peer(request.peer());
  switch (request.step()) {
    case StepRequest::STEP_BEGIN:
      return record.set_command(request.command());
    case StepRequest::STEP_YIELD:
      record.set_command(request.command());
      record.clear_replaced();
      return record.set_phase(Record::PHASE_REPLACED);
    case StepRequest::STEP_CATCH_UP:
      return record.set_phase(Record::PHASE_READY);
    case StepRequest::STEP_RELEASE:
      record.clear_replaced();
      return record.set_phase(Record::PHASE_RELEASED);
    case StepRequest::STEP_RETIRE:
      return record.set_phase(Record::PHASE_RETIRED);
    case StepRequest::STEP_PROMOTE:
      record.clear_replaced();
      record.add_replaced(request.peer());
      record.clear_complete_unix_ms();
      return record.clear_phase();
    case StepRequest::STEP_REOPEN:
      return record.clear_phase();
    case StepRequest::STEP_REJOIN:
    case StepRequest::STEP_STAND_BY:
      return record.set_phase(Record::PHASE_STANDBY);
    case StepRequest::STEP_END:
      record.clear_unsent_writes();
      return record.clear_command();
    default:
      return;
  }
}

void ApplyAction(const Action& action, Stores& stores) {
  const StepRequest request = RequestOf(stores, action);
  api::SwitchState& own = action.here ? stores.here : stores.there;
  ApplyStep(request, *own.mutable_record());
  if (action.step == StepRequest::STEP_BEGIN)
    stores.there.mutable_record()->set_peer(own.cluster_id());
  switch (action.step) {
    case StepRequest::STEP_YIELD:
    case StepRequest::STEP_REJOIN:
    case StepRequest::STEP_RETIRE:
      if (own.has_rule()) *own.mutable_record()->mutable_rule() = own.rule();
      own.clear_rule();
      return own.set_promoted(false);
    case StepRequest::STEP_PROMOTE:
      own.set_promoted(true);
      [[fallthrough]];
    case StepRequest::STEP_REVERSE:
      *own.mutable_rule() = request.rule();
      return;
    case StepRequest::STEP_END:
      if (!action.here) own.mutable_record()->clear_destination();
      return;
    default:
      return;
  }
}

std::string ActionText(const Action& action, const std::string& other) {
  return absl::StrCat(action.here ? "this store" : other, ": ", StepText(action.step));
}

std::string ObstacleOf(const api::ReplicationStatus& status) {
  for (const api::ReplicationProgress& target : status.targets()) {
    const std::string name = TargetName(target);
    if (!target.destination_error().empty())
      return absl::StrCat(name, ": ", target.destination_error());
    if (!target.failures().empty()) {
      return absl::StrCat(name, ": ", target.failures(0).key(), ": ", target.failures(0).error());
    }
    if (target.state() != "complete" && target.state() != "pending" &&
        target.state() != "first_copy") {
      return absl::StrCat(name, ": ", ProgressText(target));
    }
  }
  for (const api::SettingsProgress& settings : status.settings()) {
    if (settings.state() != "complete" && settings.state() != "pending")
      return ProgressText(settings);
  }
  // They name buckets that have not started, or cannot be read.
  return status.has_complete_unix_ms() ? "" : absl::StrJoin(status.warnings(), "; ");
}

std::vector<std::string> PlanWarnings(const Stores& stores) {
  std::vector<std::string> warnings;
  const api::SwitchRule rule =
      stores.from().has_rule() ? stores.from().rule() : PlanRule(stores.from(), stores.to());
  for (const std::string& bucket : rule.excluded_buckets()) {
    warnings.push_back(
        absl::StrCat("bucket '", bucket, "' is not replicated, and stays writable where it is"));
  }
  const auto& needed = stores.from().integrations();
  const auto& present = stores.to().integrations();
  const std::string lack = s3::config::LackingIntegrations(
      stores.outward() ? "the copy" : "the original store", {needed.begin(), needed.end()},
      {present.begin(), present.end()});
  if (!lack.empty()) warnings.push_back(lack);
  std::set<std::string> plain(stores.here.buckets().begin(), stores.here.buckets().end());
  for (const std::string& bucket : stores.here.versioned_buckets()) plain.erase(bucket);
  for (const std::string& bucket : rule.excluded_buckets()) plain.erase(bucket);
  for (const std::string& bucket : stores.there.versioned_buckets()) {
    if (!plain.contains(bucket)) continue;
    warnings.push_back(
        absl::StrCat("bucket '", bucket, "' is versioned at the other store, and becomes so here"));
  }
  return warnings;
}

std::string LinkName(const std::string& peer) { return absl::StrCat("switch-", peer.substr(0, 8)); }

}  // namespace ballast::admin::switchover
