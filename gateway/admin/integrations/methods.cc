// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/printable.h"
#include "gateway/admin/integrations/config_change.h"
#include "gateway/admin/integrations/listing.h"
#include "gateway/admin/methods/edited.h"
#include "gateway/admin/switchover/state.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/integration_rules.h"
#include "protos/admin_ldap.pb.h"

namespace ballast::admin {
namespace {

// `ballast` runs a method itself if no server of the cluster has the admin service.
constexpr char kTestedByClient[] =
    "the connection was tested from this program, not from a server; see --endpoint";

absl::StatusOr<std::string> PermittedEntry(const Call& call, const std::string& text) {
  ASSIGN_OR_RETURN(std::string entry, config::IntegrationNamed(text));
  RETURN_IF_ERROR(CheckEntryAction(call, entry));
  return entry;
}

absl::Status NoSuchIntegration(const std::string& entry) {
  return absl::NotFoundError(absl::StrCat("there is no integration '", entry, "'"));
}

// Puts the values of a request into `stored`, and checks the result.
template <typename Request>
absl::StatusOr<api::ChangeConfigResponse> TakeValues(Call& call, const std::string& entry,
                                                     const Request& request,
                                                     config::Stored& stored) {
  config::Values given;
  for (const api::IntegrationValue& one : request.values()) {
    if (!given.emplace(one.key(), one.value()).second)
      return absl::InvalidArgumentError(entry + ": a key is given twice");
  }
  const config::Settings before = stored.settings;
  ASSIGN_OR_RETURN(stored.settings, config::PutValues(before, entry, given, request.replace()));
  ASSIGN_OR_RETURN(auto change, CheckConfigChange(call, before, stored, {{entry, given}}));
  const config::Subsystem& row = *config::SubsystemOf(entry);
  if (!HasIntegration(call, stored, entry))
    return absl::InvalidArgumentError(absl::StrCat(entry, ": ", row.address, " is required"));
  config::Settings variables = VariablesOf(call, stored);
  for (const auto& [key, value] : given) {
    if (variables[entry].contains(key)) {
      change.add_warnings(
          absl::StrCat(config::VariableOf(entry, key), " takes precedence over ", key));
    }
    if (config::IsListed(row.ignored, key)) change.add_warnings(key + " has no effect");
  }
  return change;
}

absl::Status CheckNoDirectoryKeys(Call& call) {
  ASSIGN_OR_RETURN(const auto listed, switchover::CallHere<api::ListLdapKeysResponse>(
                                          call, api::ListLdapKeysRequest()));
  int count = 0;
  for (const auto& account : listed.accounts()) count += account.keys_size();
  if (count == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      count, " access key(s) of the directory's users would stop working; --force overrides this"));
}

// FAILED_PRECONDITION if objects, access keys, rules or events need the entry as it was.
absl::Status CheckNothingIsLost(Call& call, const config::Settings& before,
                                const config::Stored& after, const std::string& entry) {
  const absl::Status keys = CheckKeysStayReadable(call, before, after);
  if (absl::IsFailedPrecondition(keys))
    return absl::FailedPreconditionError(absl::StrCat(keys.message(), "; --force overrides this"));
  RETURN_IF_ERROR(keys);
  const config::Settings variables = VariablesOf(call, after);
  const bool was_in_use = config::IsInUse(config::Overlay(before, variables), entry);
  if (config::IsInUse(config::Overlay(after.settings, variables), entry) ||
      (!was_in_use && after.settings.contains(entry))) {
    return absl::OkStatus();
  }
  if (entry == config::kLdap) return was_in_use ? CheckNoDirectoryKeys(call) : absl::OkStatus();
  ASSIGN_OR_RETURN(const api::Webhook use, ReadTargetUse(call, entry));
  if (use.buckets().empty() && use.backlog_events() == 0) return absl::OkStatus();
  const char* effect = "; --force overrides this";
  if (!use.buckets().empty() && s3::IsBrokerTarget(use.name())) {
    effect =
        after.settings.contains(entry)
            ? ", whose rules would queue events until writes are refused; --force overrides this"
            : ", whose rules for it would be removed; --force does that, and discards the events";
  }
  return absl::FailedPreconditionError(absl::StrCat(
      entry, " has ", use.backlog_events(), " undelivered event(s) and is used by ",
      use.buckets().empty() ? "no bucket" : absl::StrJoin(use.buckets(), ", "), effect));
}

// Changes `stored` in memory.
absl::StatusOr<api::PutIntegrationResponse> PlanPut(Call& call, const std::string& entry,
                                                    const api::PutIntegrationRequest& request,
                                                    config::Stored& stored) {
  api::PutIntegrationResponse response;
  response.set_created(!HasIntegration(call, stored, entry));
  if (request.create_only() && !response.created())
    return absl::AlreadyExistsError(absl::StrCat("the integration '", entry, "' already exists"));
  RETURN_IF_ERROR(CheckEdited(
      request, response.created() ? api::Integration() : DescribeIntegration(call, stored, entry),
      {"entry", "address", "values", "secrets_set"}, "the integration"));
  const config::Settings before = stored.settings;
  ASSIGN_OR_RETURN(const auto change, TakeValues(call, entry, request, stored));
  *response.mutable_warnings() = change.warnings();
  *response.mutable_integration() = DescribeIntegration(call, stored, entry);
  if (change.changed().empty()) return response;
  config::Settings both = stored.settings;
  if (before.contains(entry)) both[entry].insert(before.at(entry).begin(), before.at(entry).end());
  for (const auto& [key, value] : both[entry]) {
    if (config::ValueOf(before, entry, key) != config::ValueOf(stored.settings, entry, key))
      response.add_changed_keys(key);
  }
  if (!request.skip_test() &&
      response.integration().health() != api::Integration::HEALTH_DISABLED) {
    const auto verified = ProbeEntry(call, stored, entry, request.dry_run());
    if (!verified.ok()) return FailedConnectionTest(entry, verified.status());
    for (const std::string& line : *verified) response.add_verified(PrintableText(line));
    if (call.tracer == nullptr) response.add_warnings(kTestedByClient);
  }
  if (!request.force()) RETURN_IF_ERROR(CheckNothingIsLost(call, before, stored, entry));
  return response;
}

template <typename Response>
absl::StatusOr<Response> PublishEntry(Call& call, const std::string& entry, Response response) {
  api::ChangeConfigResponse change;
  change.add_changed(entry);
  RETURN_IF_ERROR(PublishConfigChange(call, change));
  response.mutable_warnings()->MergeFrom(change.warnings());
  return response;
}

absl::StatusOr<api::PutIntegrationResponse> PutIntegration(
    Call& call, const api::PutIntegrationRequest& request) {
  ASSIGN_OR_RETURN(const std::string entry, PermittedEntry(call, request.entry()));
  if (request.dry_run()) {
    ASSIGN_OR_RETURN(config::Stored stored, config::Read(call.client));
    return PlanPut(call, entry, request, stored);
  }
  absl::StatusOr<api::PutIntegrationResponse> response;
  RETURN_IF_ERROR(
      config::Change(call.client, config::IfUnreadable::kFail, [&](config::Stored& stored) {
        response = PlanPut(call, entry, request, stored);
        return response.status();
      }));
  return PublishEntry(call, entry, *response);
}

// One machine's success says nothing about the network or the files of the others.
void AddReportedFailure(Call& call, const std::string& entry,
                        api::TestIntegrationResponse& response) {
  const auto listed = ListIntegrations(call, api::ListIntegrationsRequest());
  if (!listed.ok()) return;
  for (const api::Integration& one : listed->integrations()) {
    if (one.entry() == entry && !one.problem().empty())
      response.add_warnings("the servers still report: " + one.problem());
  }
}

absl::StatusOr<api::TestIntegrationResponse> TestIntegration(
    Call& call, const api::TestIntegrationRequest& request) {
  ASSIGN_OR_RETURN(const std::string entry, PermittedEntry(call, request.entry()));
  ASSIGN_OR_RETURN(config::Stored stored, config::Read(call.client));
  if (request.values().empty() && !HasIntegration(call, stored, entry))
    return NoSuchIntegration(entry);
  ASSIGN_OR_RETURN(const auto change, TakeValues(call, entry, request, stored));
  const auto verified = ProbeEntry(call, stored, entry, /*dry_run=*/true);
  api::TestIntegrationResponse response;
  *response.mutable_warnings() = change.warnings();
  response.set_ok(verified.ok());
  response.set_problem(PrintableText(verified.status().message()));
  for (const std::string& line : verified.value_or(std::vector<std::string>()))
    response.add_verified(PrintableText(line));
  char host[256] = {};
  (void)gethostname(host, sizeof host - 1);
  response.set_tested_from(PrintableText(host));
  if (call.tracer == nullptr) response.add_warnings(kTestedByClient);
  if (verified.ok() && change.changed().empty()) AddReportedFailure(call, entry, response);
  return response;
}

absl::Status PlanRemoval(Call& call, const std::string& entry, bool force, config::Stored& stored) {
  const config::Settings before = stored.settings;
  const bool was_stored = stored.settings.erase(entry) > 0;
  if (HasIntegration(call, stored, entry)) {
    return absl::FailedPreconditionError(absl::StrCat(entry, " is set up by the variables ",
                                                      config::VariableOf(entry, "*"),
                                                      "; restart the nodes without them"));
  }
  if (!was_stored) return NoSuchIntegration(entry);
  return force ? absl::OkStatus() : CheckNothingIsLost(call, before, stored, entry);
}

// Removes the rules and events of a broker whose entry is gone, or such a webhook. False if it had neither.
absl::StatusOr<bool> RetireTarget(Call& call, const std::string& entry,
                                  api::RemoveIntegrationResponse& response) {
  ASSIGN_OR_RETURN(const api::Webhook use, ReadTargetUse(call, entry));
  api::RemoveWebhookRequest request;
  request.set_name(s3::EventTargetOfEntry(entry));
  request.set_force(true);
  const auto removed = switchover::CallHere<api::RemoveWebhookResponse>(call, request);
  if (absl::IsNotFound(removed.status())) return false;
  RETURN_IF_ERROR(removed.status());
  if (!use.buckets().empty() && s3::IsBrokerTarget(request.name()))
    response.add_warnings("removed its rules from: " + absl::StrJoin(use.buckets(), ", "));
  if (removed->discarded_events() > 0)
    response.add_warnings(absl::StrCat(removed->discarded_events(), " event(s) discarded"));
  return true;
}

absl::StatusOr<api::RemoveIntegrationResponse> RemoveIntegration(
    Call& call, const api::RemoveIntegrationRequest& request) {
  ASSIGN_OR_RETURN(const std::string entry, PermittedEntry(call, request.entry()));
  const absl::Status erased = config::Change(
      call.client, config::IfUnreadable::kFail,
      [&](config::Stored& stored) { return PlanRemoval(call, entry, request.force(), stored); });
  // Without an entry, a webhook of that name is one of 'ballast webhook add'.
  const std::string target = s3::EventTargetOfEntry(entry);
  const bool retires =
      request.force() && (s3::IsBrokerTarget(target) || (!target.empty() && erased.ok()));
  if (!retires || !absl::IsNotFound(erased)) RETURN_IF_ERROR(erased);
  api::RemoveIntegrationResponse response;
  response.set_removed(entry);
  if (entry == config::kLdap)
    response.add_warnings("its users cannot log in or use their keys until it is added again");
  if (retires) {
    const absl::StatusOr<bool> was_used = RetireTarget(call, entry, response);
    if (!was_used.ok()) {
      return absl::Status(was_used.status().code(),
                          absl::StrCat(entry, " is removed, but rules or events remain (",
                                       was_used.status().message(), "); repeat the removal"));
    }
    if (!*was_used) RETURN_IF_ERROR(erased);
  }
  return PublishEntry(call, entry, response);
}

}  // namespace

void AddIntegrationMethods(Handlers& handlers) {
  handlers.Add(ListIntegrations);
  handlers.Add(PutIntegration);
  handlers.Add(TestIntegration);
  handlers.Add(RemoveIntegration);
}

}  // namespace ballast::admin
