// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/integrations/config_change.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/sealing_keys.h"
#include "common/base/printable.h"
#include "common/types/error.h"
#include "gateway/admin/request_rights.h"
#include "gateway/s3/brokers/probe.h"
#include "gateway/s3/config_effects.h"
#include "gateway/s3/config_watch.h"
#include "gateway/s3/ldap/probe.h"
#include "gateway/s3/model/integration_rules.h"
#include "gateway/s3/notify/webhook_probe.h"
#include "gateway/s3/vault/probe.h"

namespace ballast::admin {
namespace {

constexpr size_t kConfigEntriesMax = 256;

absl::Status CheckIntegrationChange(Call& call, const config::Settings& before,
                                    const config::Stored& after, const std::string& entry,
                                    config::Settings given) {
  // Each node may combine the stored keys with other variables.
  for (const auto& node : after.declared) {
    const auto variables = after.VariableSettings(config::SettingsOfVariables(node.second));
    RETURN_IF_ERROR(
        config::CheckCallersChange(before, after.settings, variables, entry, given[entry]));
  }
  RETURN_IF_ERROR(config::CheckCallersChange(before, after.settings, VariablesOf(call, after),
                                             entry, given[entry]));
  // Open clusters have always stored the tokens of webhooks as they store access keys.
  if (config::IsEntryOf(entry, config::kEventWebhook) ||
      !config::AddsSecret(before, after.settings, entry)) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto keys, client::SealingKeys(call.client).Fetch());
  if (!keys.current.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      entry +
      ": this cluster has no sealing key to encrypt the secret; run 'ballast secure' first");
}

}  // namespace

absl::Status CheckConfigAction(const Call& call, absl::string_view what, absl::string_view action) {
  if (call.reach == Reach::kStore || action.empty()) return absl::OkStatus();
  const s3::iam::Principal& principal = *call.grant.principal;
  const s3::iam::Decision decision = s3::iam::EvaluateAdmin(principal, action, call.grant.context);
  if (decision.allowed || (principal.minio_rules && decision.statement == nullptr))
    return absl::OkStatus();
  return ActionDenied(absl::StrCat(what, " needs policies that allow ", action), decision);
}

absl::Status CheckEntryAction(const Call& call, const std::string& entry) {
  const config::Subsystem* const row = config::SubsystemOf(entry);
  // Those that the table does not describe may hold the passwords of other services.
  return CheckConfigAction(
      call, entry, row == nullptr || row->is_unsupported() ? "admin:ExportIAM" : row->action);
}

config::Settings VariablesOf(const Call& call, const config::Stored& stored) {
  return stored.VariableSettings(
      call.configuration == nullptr ? config::Settings() : call.configuration->process().variables);
}

absl::StatusOr<api::ChangeConfigResponse> CheckConfigChange(Call& call,
                                                            const config::Settings& before,
                                                            const config::Stored& after,
                                                            const config::Settings& given) {
  const config::Settings& next = after.settings;
  if (next.size() > kConfigEntriesMax && next.size() > before.size())
    return InvalidArgument(absl::StrCat("there can be ", kConfigEntriesMax, " entries"));
  api::ChangeConfigResponse response;
  for (const auto& [entry, values] : config::Overlay(before, next)) {
    if (before.contains(entry) && next.contains(entry) && before.at(entry) == next.at(entry))
      continue;
    RETURN_IF_ERROR(config::CheckSupported(before, next, entry));
    RETURN_IF_ERROR(CheckEntryAction(call, entry));
    if (config::IsIntegration(entry))
      RETURN_IF_ERROR(CheckIntegrationChange(call, before, after, entry, given));
    RETURN_IF_ERROR(config::CheckEntry(after, entry));
    RETURN_IF_ERROR(config::CheckTargetFits(call.client, after, entry));
    response.add_changed(entry);
    // Nodes store the providers of their variables at their start.
    if (config::IsEntryOf(entry, config::kOpenId) && VariablesOf(call, after).contains(entry))
      response.set_needs_restart(true);
  }
  if (config::StartSettingsOf(before) != config::StartSettingsOf(next))
    response.set_needs_restart(true);
  return response;
}

absl::StatusOr<std::vector<std::string>> ProbeEntry(Call& call, const config::Stored& stored,
                                                    const std::string& entry, bool dry_run) {
  const config::Settings all = config::Overlay(stored.settings, VariablesOf(call, stored));
  if (config::IsEntryOf(entry, config::kVault)) {
    ASSIGN_OR_RETURN(const auto vault, s3::vault::SettingsOf(all, entry, stored.authorities));
    return s3::vault::Probe(vault, &call.cancel);
  }
  if (config::IsEntryOf(entry, config::kLdap)) {
    ASSIGN_OR_RETURN(const auto directory, s3::ldap::SettingsOf(all, entry, stored.authorities));
    return s3::ldap::Probe(directory, &call.cancel);
  }
  if (config::IsEntryOf(entry, config::kEventWebhook)) {
    ASSIGN_OR_RETURN(const auto webhook, config::WebhookOf(all, entry, stored.authorities));
    return s3::ProbeWebhook(webhook, call.cancel);
  }
  ASSIGN_OR_RETURN(const auto broker, s3::brokers::SettingsOf(all, entry, stored.authorities));
  return s3::brokers::Probe(broker, &call.cancel, dry_run);
}

absl::Status CheckKeysStayReadable(Call& call, const config::Settings& before,
                                   const config::Stored& after) {
  const config::Settings variables = VariablesOf(call, after);
  return s3::vault::CheckChange(call.client, config::Overlay(before, variables),
                                config::Overlay(after.settings, variables), after.authorities,
                                &call.cancel);
}

absl::Status FailedConnectionTest(const std::string& entry, const absl::Status& error) {
  return absl::FailedPreconditionError(
      absl::StrCat("the connection test failed: ", entry, ": ",
                   PrintableText(absl::StripPrefix(error.message(), entry + ": "))));
}

absl::Status PublishConfigChange(Call& call, api::ChangeConfigResponse& change) {
  const std::set<std::string> changed(change.changed().begin(), change.changed().end());
  ASSIGN_OR_RETURN(const std::vector<std::string> problems,
                   config::SyncTargets(call.client, changed));
  for (const std::string& problem : problems) change.add_warnings(PrintableText(problem));
  return call.configuration == nullptr ? absl::OkStatus() : call.configuration->Refresh();
}

}  // namespace ballast::admin
