// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/steps.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/methods/replication/destinations.h"
#include "admin/request_checks.h"
#include "admin/standby/entries.h"
#include "admin/standby/receiver.h"
#include "admin/switchover/link.h"
#include "admin/switchover/unsent.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/standby_role.h"
#include "catalog/identity/access_keys.h"
#include "catalog/records/write_fence.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "common/types/objects/write_fence.h"
#include "replication/progress.h"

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

// A running source reports every 10 seconds.
constexpr absl::Duration kRecentReportAge = absl::Seconds(30);

void WarnOfRunningSources(const api::ReplicationStatus& status, api::SwitchProgress& progress) {
  for (const api::CopySource& source : status.sources()) {
    const absl::Duration age =
        RealClock().WallNow() -
        absl::FromUnixMillis(static_cast<int64_t>(source.reported_unix_ms()));
    if (!source.bucket().empty() || source.state() != "receiving" || age > kRecentReportAge)
      continue;
    progress.add_warnings(absl::StrCat(
        "the source ", PrintableText(source.name()), " reported ",
        std::max<int64_t>(absl::ToInt64Seconds(age), 0),
        " s ago; if it is still running, 'ballast replicate switch' there loses no write"));
  }
}

// The record with which the takeover begins.
absl::StatusOr<Record> PlanTakeover(const api::SwitchState& state, const standby::Entries& entries,
                                    const api::ReplicationStatus& status, bool is_fenced,
                                    bool allow_incomplete) {
  Record record = state.record();
  if (record.command() == kTakeover) return record;
  if (record.command() == kSwitch && HoldsWrites(record)) {
    return absl::FailedPreconditionError(
        "this store is still the source; run 'ballast replicate switch --cancel'");
  }
  std::set<std::string> sources;
  std::optional<uint64_t> complete;  // 0: a source has no such time
  for (const auto& source : status.sources()) {
    if (!source.bucket().empty()) continue;
    sources.insert(source.cluster_id());
    complete = std::min(complete.value_or(UINT64_MAX), source.complete_unix_ms());
  }
  for (const auto& [name, entry] : entries) {
    if (!entry.is_own() && !entry.source.empty()) sources.insert(entry.source);
  }
  const Record::Phase phase = record.phase();
  if (phase != Record::PHASE_UNSPECIFIED) sources.insert(record.peer());
  if (sources.empty() && !is_fenced) {
    return absl::FailedPreconditionError(
        "this store is not the destination of 'replicate add --all'. Copies of single buckets "
        "accept writes as they are, "
        "and 'ballast replicate status' shows how complete they are");
  }
  // In these phases, the other store has accepted no write that this one lacks.
  const bool has_all = phase == Record::PHASE_READY || phase == Record::PHASE_PAUSED ||
                       phase == Record::PHASE_RELEASED || phase == Record::PHASE_PROMOTING;
  if (!has_all && !allow_incomplete && (complete.value_or(0) == 0 || entries.empty())) {
    return absl::FailedPreconditionError(absl::StrCat(
        complete.value_or(0) == 0
            ? "the copy is incomplete, or its source has not reported that it is complete"
            : "the copy is incomplete: it has the objects, but has received no users, keys or "
              "bucket settings, which need its admin API",
        "; nothing was changed. To continue with what is here, add --allow-incomplete"));
  }
  record.clear_complete_unix_ms();
  if (complete.value_or(0) != 0) record.set_complete_unix_ms(*complete);
  record.clear_replaced();
  record.mutable_replaced()->Add(sources.begin(), sources.end());
  if (state.promoted()) return record;
  record.clear_own_buckets();
  for (const std::string& bucket : state.buckets()) {
    if (sources.size() > 1 || !entries.contains({standby::Kind::kBucket, bucket}))
      record.add_own_buckets(bucket);
  }
  return record;
}

// PromoteCopy refuses a store that has received no settings.
absl::Status MarkPromoted(Call& call) {
  return standby::WithState(call, [&call](standby::Lease& state) -> absl::Status {
    RETURN_IF_ERROR(standby::Receiver(call, state).Settle(/*dry_run=*/false).status());
    state.content()["promoted"] = true;
    return absl::OkStatus();
  });
}

// Completes the committed transfers. Returns a warning for each that is, or would be, abandoned instead.
absl::StatusOr<api::SwitchProgress> SettleTransfers(Call& call, bool dry_run,
                                                    bool allow_incomplete) {
  api::SwitchProgress progress;
  standby::Lease seen(call.client, s3::kStandbyDirectory, "state");
  RETURN_IF_ERROR(seen.Read(&call.cancel));
  if (standby::StagedTransfers(call.client, seen).CommittedSources().empty()) return progress;
  const auto settle = [&](standby::Lease& state) -> absl::Status {
    ASSIGN_OR_RETURN(const auto warnings,
                     standby::Receiver(call, state).Settle(dry_run, allow_incomplete));
    progress.mutable_warnings()->Add(warnings.begin(), warnings.end());
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(standby::WithState(call, settle));
  return progress;
}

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

absl::Status TakeOver(Call& call, const api::TakeOverRequest& request, Report report) {
  ASSIGN_OR_RETURN(const api::SwitchState state, ReadState(call, {}));
  ASSIGN_OR_RETURN(api::SwitchProgress abandoned,
                   SettleTransfers(call, /*dry_run=*/true, request.allow_incomplete()));
  ASSIGN_OR_RETURN(standby::Entries entries, standby::ReadEntries(call.client));
  ASSIGN_OR_RETURN(const v1::WriteFence fence, client::ReadWriteFence(call.client, &call.cancel));
  const bool is_fenced = fence.state() != v1::WriteFence::STATE_UNSPECIFIED;
  api::ReplicationStatus status;
  RETURN_IF_ERROR(s3::AddCopySources(call.client, status, &call.cancel));
  Record record = state.record();
  const bool is_done =
      state.promoted() && record.phase() == Record::PHASE_UNSPECIFIED && !is_fenced;
  if (!is_done) {
    ASSIGN_OR_RETURN(record,
                     PlanTakeover(state, entries, status, is_fenced, request.allow_incomplete()));
  }
  api::SwitchProgress progress;
  const auto promote = [&]() -> absl::Status {
    if (!abandoned.warnings().empty()) {
      if (request.dry_run()) return report(abandoned);  // the entries do not show the outcome yet
      ASSIGN_OR_RETURN(abandoned,
                       SettleTransfers(call, /*dry_run=*/false, request.allow_incomplete()));
      RETURN_IF_ERROR(report(abandoned));
      ASSIGN_OR_RETURN(entries, standby::ReadEntries(call.client));
    }
    if (entries.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(progress, PromoteHere(call, request.dry_run()));
    return absl::OkStatus();
  };
  const auto take_over = [&](Session& session) -> absl::Status {
    session.record = record;
    session.record.set_phase(Record::PHASE_PROMOTING);
    session.record.set_command(kTakeover);
    RETURN_IF_ERROR(session.Save());
    RETURN_IF_ERROR(StopRule(session));
    RETURN_IF_ERROR(promote());
    if (entries.empty()) RETURN_IF_ERROR(MarkPromoted(call));
    RETURN_IF_ERROR(session.lease.Renew());
    session.record.clear_phase();
    session.record.clear_command();
    return client::SetWriteFence(call.client, {});
  };
  RETURN_IF_ERROR(is_done || request.dry_run()
                      ? promote()
                      : WithSession(call, record.revision(), report, take_over));
  for (const api::CopySource& source : status.sources()) {
    if (!source.bucket().empty() || !source.partial()) continue;
    progress.add_warnings("the source's rule left out some buckets or older objects");
  }
  if (request.dry_run()) WarnOfRunningSources(status, progress);
  if (record.replaced_size() > 1) {
    progress.add_warnings(
        absl::StrCat("this store replaces all of its ", record.replaced_size(), " sources"));
  }
  if (record.has_complete_unix_ms()) progress.set_complete_unix_ms(record.complete_unix_ms());
  progress.set_result(request.dry_run() ? "dry_run" : "done");
  return report(progress);
}

}  // namespace ballast::admin::switchover
