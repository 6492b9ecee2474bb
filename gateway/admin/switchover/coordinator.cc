// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/coordinator.h"

#include <optional>
#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/access_keys.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "common/types/write_fence.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/methods/destinations.h"
#include "gateway/admin/request_checks.h"
#include "gateway/admin/switchover/catch_up.h"
#include "gateway/admin/switchover/link.h"
#include "gateway/admin/switchover/peer.h"
#include "gateway/admin/switchover/steps.h"
#include "gateway/admin/switchover/unsent_settings.h"
#include "gateway/admin/switchover/unsent_writes.h"
#include "gateway/s3/model/replication_store.h"

namespace ballast::admin::switchover {
namespace {

constexpr int kStepRetriesMax = 2;

absl::Status CheckSwitchOptions(const std::string& command, const api::SwitchOptions& options) {
  const bool has_key = !options.access_key_id().empty() && !options.secret_access_key().empty() &&
                       absl::c_all_of(options.access_key_id(), absl::ascii_isgraph);
  if (!has_key && !(options.cancel() && command == kSwitch && options.access_key_id().empty())) {
    return absl::InvalidArgumentError(
        "--key and --secret-file must give an administrator's key of the other store");
  }
  if (options.url().empty()) {
    return options.authorities().empty() ? absl::OkStatus()
                                         : absl::InvalidArgumentError("--ca-file needs --url");
  }
  RETURN_IF_ERROR(CheckUtf8Fields(options, /*also_bytes=*/true));
  RETURN_IF_ERROR(s3::importer::CheckStoreUrl("--url", absl::StripSuffix(options.url(), "/")));
  return options.authorities().empty() ? absl::OkStatus() : CheckAuthorities(options.authorities());
}

absl::StatusOr<std::string> ChooseDestination(Call& call, const std::string& named) {
  ASSIGN_OR_RETURN(const Record record, ReadRecord(call.client, &call.cancel));
  const bool is_recorded =
      !record.destination().empty() && (named.empty() || named == record.destination());
  if (!record.destination().empty() && (!record.command().empty() || !HoldsWrites(record))) {
    if (is_recorded) return record.destination();
    return absl::FailedPreconditionError(
        absl::StrCat("this store is in a switch with destination '", record.destination(), "'"));
  }
  ASSIGN_OR_RETURN(std::vector<s3::StoreRule> rules, s3::LoadStoreRules(call.client));
  std::erase_if(rules,
                [&](const auto& rule) { return !named.empty() && rule.destination != named; });
  std::vector<std::string> ballasts;
  for (const s3::StoreRule& rule : rules) {
    ASSIGN_OR_RETURN(const standby::Transfer last, ReadLastTransfer(call, rule.destination));
    if (last.rule != rule.id || !last.unsupported) ballasts.push_back(rule.destination);
  }
  if (ballasts.size() == 1) return ballasts.front();
  if (rules.size() > 1)
    return absl::InvalidArgumentError("this store has several copies; name a destination");
  if (!rules.empty()) return rules.front().destination;
  if (is_recorded) return record.destination();
  return absl::FailedPreconditionError(
      "there is no such rule for all buckets; run this at the original source of 'ballast "
      "replicate add --all'. "
      "To move a single bucket, stop its writers, and run 'ballast replicate wait' and 'remove' "
      "for it");
}

// In a dry run the other store has no key of this one, so it cannot tell which store responds.
absl::Status CheckOwnUrl(Call& call, const StepRequest& connect, Report report) {
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(call.client).List());
  const auto key = absl::c_find_if(keys, [](const client::AccessKey& one) {
    return one.user.empty() && !one.disabled && one.expires_unix_ms == 0 && one.policy.empty() &&
           one.buckets.empty() && !one.secret.empty();
  });
  if (key != keys.end()) {
    const s3::Destination self{.name = "--url",
                               .url = connect.url(),
                               .key_id = key->id,
                               .certificates = connect.authorities(),
                               .secret = key->secret};
    const auto state = Peer(self, call.cancel).State(/*brief=*/true);
    if (state.ok() && state->cluster_id() == call.cluster_id()) return absl::OkStatus();
    if (state.ok() || absl::IsUnauthenticated(state.status()) ||
        absl::IsPermissionDenied(state.status())) {
      return absl::FailedPreconditionError(absl::StrCat(
          "--url must be this store's address, but from here another store responds at ",
          connect.url()));
    }
  }
  return Warn(report,
              "cannot check from here that --url is this store's address; the run checks it");
}

class Coordinator {
 public:
  // `other` has the administrator's key, or none.
  Coordinator(Call& call, const std::string& command, const api::SwitchOptions& options,
              const s3::Destination& other, Report report)
      : call_(call),
        options_(options),
        other_(other),
        report_(report),
        peer_(other, call.cancel),
        asks_peer_(!other.key_id.empty()) {
    stores_.command = command;
  }

  absl::Status Run() {
    RETURN_IF_ERROR(Read(options_.cancel()));
    ASSIGN_OR_RETURN(const std::vector<Action> actions, PlanAll(stores_, options_.cancel()));
    const bool is_early =
        !options_.cancel() && !actions.empty() && HoldsWrites(stores_.from().record());
    // A paused store must not wait for the comparison.
    if (is_early && stores_.from().record().phase() != Record::PHASE_PAUSED)
      RETURN_IF_ERROR(Check());
    if (options_.dry_run()) return Describe(actions, is_early);
    if (is_early && actions.front().step != StepRequest::STEP_BEGIN &&
        Url() != stores_.here.record().url()) {
      RETURN_IF_ERROR(Perform({StepRequest::STEP_BEGIN}));
    }
    const absl::Status status = Advance(options_.cancel(), options_.steps());
    if (status.ok()) return report_(result_);
    const absl::StatusOr<Record> record = ReadRecord(call_.client, &call_.cancel);
    if (!record.ok() || record->command().empty() || absl::IsCancelled(status)) return status;
    const bool cancelled = stores_.outward() && !absl::IsAborted(status) && HoldsWrites(*record) &&
                           Advance(/*cancel=*/true, 0).ok();
    return absl::FailedPreconditionError(
        absl::StrCat(status.message(), cancelled ? "; the switch was cancelled"
                                                 : "; run the same command again to resume"));
  }

 private:
  // The other store's code would be taken for this one's.
  absl::Status Blame(const absl::Status& status) const {
    if (status.ok() || absl::IsCancelled(status) || absl::IsAborted(status) ||
        absl::IsOutOfRange(status))
      return status;
    const bool is_key = absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
    return absl::FailedPreconditionError(
        absl::StrCat("the store at '", other_.name,
                     is_key ? "' refuses --key: " : "': ", PrintableText(status.message())));
  }

  absl::Status Read(bool cancel) {
    api::GetSwitchStateRequest request;
    request.set_destination(other_.name);
    ASSIGN_OR_RETURN(stores_.here, ReadState(call_, request));
    stores_.there.Clear();
    if (!asks_peer_) return absl::OkStatus();
    const absl::StatusOr<api::SwitchState> there = peer_.State(/*brief=*/false);
    if (cancel && stores_.outward() && absl::IsUnavailable(there.status())) {
      asks_peer_ = false;
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(Blame(there.status()));
    stores_.there = *there;
    if (there->record().peer() != call_.cluster_id()) stores_.there.clear_rule();
    if (there->caller_is_owner()) return absl::OkStatus();
    return Blame(absl::PermissionDeniedError(
        "it must be an unrestricted key that was created in that store"));
  }

  std::string Url() const {
    return options_.url().empty() ? stores_.here.record().url()
                                  : std::string(absl::StripSuffix(options_.url(), "/"));
  }

  // Otherwise the other store has a destination of its administrator for this one.
  bool NeedsLink() const {
    const Record& there = stores_.there.record();
    return there.peer() != call_.cluster_id() || there.destination().empty() ||
           there.destination() == LinkName(call_.cluster_id());
  }

  const api::SwitchRule& OwnRule() const {
    return stores_.here.has_rule() ? stores_.here.rule() : stores_.here.record().rule();
  }

  StepRequest Request(const Action& action) const {
    StepRequest request = RequestOf(stores_, action);
    if (action.here) request.set_destination(other_.name);
    if (action.step == StepRequest::STEP_BEGIN ||
        (action.step == StepRequest::STEP_CONNECT && NeedsLink())) {
      request.set_url(Url());
      request.set_authorities(options_.url().empty() ? stores_.here.record().authorities()
                                                     : options_.authorities());
      request.set_allow_plaintext(other_.allow_plaintext);
    }
    return request;
  }

  absl::Status Check() {
    if (NeedsLink() && Url().empty()) {
      return absl::InvalidArgumentError(
          "--url must give the S3 address at which the other store reaches this one");
    }
    StepRequest connect = Request({StepRequest::STEP_CONNECT, /*here=*/false});
    connect.set_dry_run(true);
    RETURN_IF_ERROR(Blame(peer_.Run(connect, report_)));
    if (options_.dry_run() && !connect.url().empty())
      RETURN_IF_ERROR(CheckOwnUrl(call_, connect, report_));
    for (const std::string& warning : PlanWarnings(stores_))
      RETURN_IF_ERROR(Warn(report_, warning));
    return stores_.outward() ? CheckCopy(call_, other_.name, report_) : CheckSettings();
  }

  absl::Status CheckSettings() {
    if (stores_.here.record().phase() == Record::PHASE_STANDBY) return absl::OkStatus();
    const auto once = [this](const api::SwitchProgress& warning) {
      return warned_.insert(warning.SerializeAsString()).second ? report_(warning)
                                                                : absl::OkStatus();
    };
    return CheckUnsentSettings(call_, peer_, other_.name, OwnRule(), once);
  }

  absl::Status Describe(const std::vector<Action>& actions, bool is_early) {
    if (is_early && !stores_.outward() && stores_.here.record().phase() != Record::PHASE_STANDBY) {
      RETURN_IF_ERROR(SetAsideUnsentWrites(call_, stores_.there.cluster_id(), OwnRule(),
                                           /*dry_run=*/true, report_));
    }
    for (const Action& action : actions) result_.add_steps(ActionText(action, other_.name));
    result_.set_result("dry_run");
    return report_(result_);
  }

  absl::Status ConnectPeer() {
    const std::string& id = stores_.there.cluster_id();
    StepRequest request = Request({StepRequest::STEP_CONNECT, /*here=*/false});
    if (NeedsLink()) {
      ASSIGN_OR_RETURN(*request.mutable_secret_access_key(),
                       IssueLinkKey(call_, id, OwnRule().permanent_deletes()));
    }
    absl::Status status = Blame(peer_.Run(request, report_));
    if (absl::IsFailedPrecondition(status) && !stores_.there.has_rule() &&
        stores_.here.record().command().empty()) {
      status.Update(RemoveLinkKey(call_, id));
    }
    return status;
  }

  absl::Status Perform(const Action& action) {
    // This store may have accepted changes since the first check.
    if (action.step == StepRequest::STEP_REJOIN) RETURN_IF_ERROR(CheckSettings());
    api::SwitchProgress begun;
    begun.add_steps(ActionText(action, other_.name));
    RETURN_IF_ERROR(report_(begun));
    if (action.step == StepRequest::STEP_BEGIN) RETURN_IF_ERROR(ConnectPeer());
    const auto forward = [this](const api::SwitchProgress& progress) {
      if (progress.refused_ms() == 0) return report_(progress);
      paused_ = RealClock().SteadyNow() - absl::Milliseconds(progress.refused_ms());
      return absl::OkStatus();
    };
    const StepRequest request = Request(action);
    RETURN_IF_ERROR(action.here ? RunStep(call_, request, forward)
                                : Blame(peer_.Run(request, forward)));
    if (action.step == StepRequest::STEP_PROMOTE && paused_.has_value()) {
      result_.set_refused_ms(absl::ToInt64Milliseconds(RealClock().SteadyNow() - *paused_));
    }
    return absl::OkStatus();
  }

  absl::Status Advance(bool cancel, uint32_t steps_max) {
    int retries = 0;
    for (uint32_t steps = 0;;) {
      RETURN_IF_ERROR(Read(cancel));
      if (const uint64_t count = stores_.here.record().unsent_writes(); count != 0)
        result_.set_unsent_writes(count);
      ASSIGN_OR_RETURN(const std::optional<Action> action, PlanNext(stores_, cancel));
      if (!action.has_value() || (steps_max != 0 && steps == steps_max)) {
        result_.set_result(action.has_value() ? "unfinished" : cancel ? "cancelled" : "done");
        return absl::OkStatus();
      }
      const absl::Status status = Perform(*action);
      // The store may have noticed a takeover by itself. A later conflict is another command, perhaps --cancel.
      const bool has_yielded = absl::IsAborted(status) && !stores_.outward() &&
                               (HoldsWrites(stores_.here.record()) ||
                                stores_.here.record().phase() == Record::PHASE_REPLACED);
      // The first step may have waited for the last one of an interrupted call.
      const bool was_overtaken =
          absl::IsAborted(status) && steps == 0 && action->step != StepRequest::STEP_BEGIN;
      if ((has_yielded || was_overtaken || absl::IsOutOfRange(status)) &&
          ++retries <= kStepRetriesMax)
        continue;
      RETURN_IF_ERROR(status);
      ++steps;
    }
  }

  Call& call_;
  const api::SwitchOptions& options_;
  const s3::Destination& other_;
  const Report report_;
  Peer peer_;
  bool asks_peer_;
  Stores stores_;
  std::set<std::string> warned_;
  std::optional<SteadyTime> paused_;
  api::SwitchProgress result_;
};

}  // namespace

absl::Status Coordinate(Call& call, const std::string& command, const api::SwitchOptions& options,
                        Report report) {
  RETURN_IF_ERROR(CheckSwitchOptions(command, options));
  ASSIGN_OR_RETURN(const std::string name, ChooseDestination(call, options.destination()));
  ASSIGN_OR_RETURN(s3::Destination other, OpenDestination(call, name));
  // Never the stored key: an administrator of this store alone must not be able to promote the copy.
  other.key_id = options.access_key_id();
  other.secret = options.secret_access_key();
  return Coordinator(call, command, options, other, report).Run();
}

}  // namespace ballast::admin::switchover
