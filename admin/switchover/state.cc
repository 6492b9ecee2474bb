// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/state.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "admin/message_json.h"
#include "admin/methods/cluster/methods.h"
#include "admin/standby/entries.h"
#include "catalog/config/standby_role.h"
#include "catalog/config/stored_config.h"
#include "client/health/findings.h"
#include "client/master/writer_scope.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "common/types/objects/buckets.h"
#include "replication/progress.h"

namespace ballast::admin::switchover {
namespace {

constexpr absl::Duration kKeepAliveInterval = absl::Seconds(1);

standby::Lease RoleLease(client::Client& client) {
  return standby::Lease(client, s3::kStandbyDirectory, s3::kRoleRecord);
}

absl::StatusOr<Record> DecodeRole(standby::Lease& lease) {
  Record record;
  if (FromJson(lease.content(), UnknownFields::kIgnore, record).ok()) return record;
  return absl::DataLossError("the record of this store's role in a switch is damaged");
}

void EncodeRole(Session& session) {
  session.record.set_revision(session.record.revision() + 1);
  nlohmann::json& content = session.lease.content();
  for (int i = 0; i < Record::descriptor()->field_count(); ++i) {
    content.erase(std::string(Record::descriptor()->field(i)->name()));
  }
  content.update(nlohmann::json::parse(JsonText(ToJson(session.record))));
}

// A key that came from a source stops working when this store is demoted.
absl::StatusOr<bool> IsOwnersCall(Call& call) {
  if (call.grant.key != api::Access::KEY_UNRESTRICTED) return false;
  const auto stored =
      client::Records(call.client, "s3/standby/entries").Read("key/" + call.access_key_id);
  if (absl::IsNotFound(stored.status())) return true;
  RETURN_IF_ERROR(stored.status());
  const std::optional<standby::Entry> entry = standby::DecodeEntry(stored->text);
  return entry.has_value() && entry->is_own() && entry->state != standby::Entry::State::kPromoted;
}

}  // namespace

absl::StatusOr<Record> ReadRecord(client::Client& client, client::Cancellation* cancel) {
  standby::Lease lease = RoleLease(client);
  RETURN_IF_ERROR(lease.Read(cancel));
  return DecodeRole(lease);
}

absl::StatusOr<std::optional<api::SwitchRule>> ReadRule(Call& call,
                                                        const std::string& destination) {
  if (destination.empty()) return std::nullopt;
  ASSIGN_OR_RETURN(s3::BoundTargets found,
                   s3::FindTargets(call.client, {.destination = destination}, &call.cancel));
  const auto stored = absl::c_find_if(
      found.store_rules, [&](const auto& one) { return one.destination == destination; });
  if (stored == found.store_rules.end()) return std::nullopt;
  api::SwitchRule rule;
  rule.set_permanent_deletes(stored->permanent_deletes);
  rule.set_only_new(stored->only_new);
  for (const auto& [bucket, target] : found.targets) {
    if (!target.from_all) continue;
    if (target.rules.empty()) {
      rule.add_excluded_buckets(bucket.name);
    } else if (target.id == 0) {
      rule.add_unstarted_buckets(bucket.name);
    } else if (rule.only_new() &&
               (rule.since_unix_ms() == 0 || target.since_unix_ms < rule.since_unix_ms())) {
      rule.set_since_unix_ms(target.since_unix_ms);
    }
  }
  // FindTargets omits it while the store has no such objects.
  if (absl::c_linear_search(rule.excluded_buckets(), kUnbucketed)) return rule;
  const auto rest = s3::FindTargets(call.client, {kUnbucketed, destination}, &call.cancel);
  if (client::IsUnreadableRecord(rest.status())) return rule;
  RETURN_IF_ERROR(rest.status());
  for (const auto& [bucket, target] : rest->targets) {
    if (target.from_all && target.rules.empty()) rule.add_excluded_buckets(kUnbucketed);
  }
  return rule;
}

absl::StatusOr<api::SwitchState> ReadState(Call& call, const api::GetSwitchStateRequest& request) {
  api::SwitchState state;
  state.set_cluster_id(call.cluster_id());
  ASSIGN_OR_RETURN(*state.mutable_record(), ReadRecord(call.client, &call.cancel));
  ASSIGN_OR_RETURN(const bool promoted, s3::IsPromotedCopy(call.client, &call.cancel));
  state.set_promoted(promoted);
  if (request.brief() || call.reach != Reach::kStore) return state;
  ASSIGN_OR_RETURN(const bool is_owner, IsOwnersCall(call));
  state.set_caller_is_owner(is_owner);
  ASSIGN_OR_RETURN(const auto integrations, s3::config::ReadIntegrationNames(call.client));
  state.mutable_integrations()->Assign(integrations.begin(), integrations.end());
  ASSIGN_OR_RETURN(const auto rule,
                   ReadRule(call, request.destination().empty() ? state.record().destination()
                                                                : request.destination()));
  if (rule.has_value()) *state.mutable_rule() = *rule;
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  for (const s3::Bucket& bucket : buckets) {
    state.add_buckets(bucket.name);
    if (!bucket.versioning.empty()) state.add_versioned_buckets(bucket.name);
  }
  return state;
}

absl::Status Session::Save() {
  EncodeRole(*this);
  return lease.Store();
}

absl::Status Session::KeepAlive() {
  if (call.cancel.cancelled()) return absl::CancelledError("interrupted");
  if (RealClock().SteadyNow() - reported < kKeepAliveInterval) return absl::OkStatus();
  reported = RealClock().SteadyNow();
  RETURN_IF_ERROR(lease.Renew());
  return report(api::SwitchProgress());
}

absl::Status WithSession(Call& call, uint64_t revision, Report report,
                         absl::FunctionRef<absl::Status(Session&)> work) {
  const client::WriterScope scope(v1::WRITER_STORE);
  Session session{call, report, RoleLease(call.client)};
  absl::Status status = call.Await(call.timeout, [&] { return session.lease.Acquire(); });
  if (absl::IsUnavailable(status) && session.lease.content()["held"] == true) {
    return absl::AbortedError("another command is switching this store");
  }
  RETURN_IF_ERROR(status);
  session.reported = RealClock().SteadyNow();
  status = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(session.record, DecodeRole(session.lease));
    if (session.record.revision() != revision) {
      return absl::AbortedError("another command has changed the state of the switch");
    }
    return work(session);
  }();
  if (status.ok()) EncodeRole(session);
  status.Update(session.lease.Release());
  return status;
}

absl::Status Warn(Report report, const std::string& text) {
  api::SwitchProgress progress;
  progress.add_warnings(PrintableText(text));
  return report(progress);
}

void AddSwitchFindings(Call& call, api::GetStatusResponse& status) {
  const absl::StatusOr<Record> record = ReadRecord(call.client, &call.cancel);
  if (!record.ok()) return;
  const Record::Phase phase = record->phase();
  const auto add = [&](const std::string& text, const client::Remedy& remedy) {
    AddStatusWarning(
        client::MakeFinding(
            v1::Finding::CODE_SWITCH_UNFINISHED, v1::Finding::SEVERITY_WARNING, {},
            absl::StrCat(text,
                         phase >= Record::PHASE_PAUSED ? ", and this store refuses writes" : ""),
            remedy),
        status);
  };
  const auto line = [&](const std::string& command) {
    return absl::StrCat(
        "ballast replicate ", command, " ", record->destination(), " --key ID --secret-file FILE",
        record->url().empty() && record->command().empty() ? " --url THIS_STORE" : "");
  };
  if (record->command() == kTakeover) {
    add("a takeover is unfinished", {"resume it with", "ballast replicate takeover"});
  } else if (!record->command().empty()) {
    const bool may_cancel =
        record->command() == kSwitch ? HoldsWrites(*record) : phase == Record::PHASE_STANDBY;
    add(absl::StrCat("'replicate ", record->command(), "' is unfinished"),
        {may_cancel ? "resume it, or add --cancel" : "resume it with", line(record->command())});
  } else if (phase == Record::PHASE_REPLACED) {
    add(absl::StrCat("the copy at '", record->destination(), "' has taken over"),
        {"move the writes back with", line(kReturn)});
  } else if (phase != Record::PHASE_UNSPECIFIED && phase != Record::PHASE_STANDBY) {
    add("a switch that the other store began is unfinished",
        {"run the same command there again; only if that store is lost",
         "ballast replicate takeover"});
  }
}

}  // namespace ballast::admin::switchover
