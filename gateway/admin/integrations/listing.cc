// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/integrations/listing.h"

#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "gateway/admin/integrations/forms.h"
#include "gateway/admin/switchover/state.h"
#include "gateway/s3/config_effects.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/integration_rules.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::admin {
namespace {

api::Webhook UseOfEntry(const api::ListWebhooksResponse& targets, const std::string& entry) {
  for (const api::Webhook& target : targets.webhooks()) {
    if (target.name() == s3::EventTargetOfEntry(entry)) return target;
  }
  return {};
}

// From what the servers report; it contacts no service. Each report is fetched at most once.
class HealthReader {
 public:
  explicit HealthReader(Call& call) : call_(call) {}

  absl::Status Add(api::Integration& one) {
    ASSIGN_OR_RETURN(const std::string problem,
                     one.arn().empty() ? ServiceProblem(one) : AddTargetUse(one));
    if (one.health() != api::Integration::HEALTH_UNSPECIFIED) return absl::OkStatus();
    one.set_health(problem.empty() ? api::Integration::HEALTH_OK
                                   : api::Integration::HEALTH_FAILING);
    one.set_problem(problem);
    return absl::OkStatus();
  }

 private:
  // Returns the problem.
  absl::StatusOr<std::string> AddTargetUse(api::Integration& one) {
    if (!targets_.has_value())
      targets_ = switchover::CallHere<api::ListWebhooksResponse>(call_, api::ListWebhooksRequest());
    RETURN_IF_ERROR(targets_->status());
    const api::Webhook use = UseOfEntry(**targets_, one.entry());
    one.set_backlog_events(use.backlog_events());
    *one.mutable_buckets() = use.buckets();
    return use.failing_keys() > 0 ? PrintableText(use.error()) : "";
  }

  absl::StatusOr<std::string> ServiceProblem(const api::Integration& one) {
    if (!status_.has_value())
      status_ = switchover::CallHere<api::GetStatusResponse>(call_, api::GetStatusRequest());
    RETURN_IF_ERROR(status_->status());
    for (const v1::Finding& finding : (*status_)->findings()) {
      if (one.kind() == config::kLdap
              ? finding.code() == v1::Finding::CODE_DIRECTORY_UNAVAILABLE
              : finding.code() == v1::Finding::CODE_KEY_SERVICE_UNAVAILABLE &&
                    absl::StrContains(finding.text(), one.entry() + ": ")) {
        return finding.text();
      }
    }
    return "";
  }

  Call& call_;
  std::optional<absl::StatusOr<api::ListWebhooksResponse>> targets_;
  std::optional<absl::StatusOr<api::GetStatusResponse>> status_;
};

}  // namespace

bool HasIntegration(const Call& call, const config::Stored& stored, const std::string& entry) {
  if (!config::IsIntegration(entry)) return false;
  const config::Settings all = config::Overlay(stored.settings, VariablesOf(call, stored));
  return config::IsInUse(all, entry) ||
         !config::ValueOf(all, entry, std::string(config::SubsystemOf(entry)->address)).empty();
}

api::Integration DescribeIntegration(const Call& call, const config::Stored& stored,
                                     const std::string& entry) {
  const config::Subsystem& row = *config::SubsystemOf(entry);
  config::Settings variables = VariablesOf(call, stored);
  config::Settings all = config::Overlay(stored.settings, variables);
  const bool in_use = config::IsInUse(all, entry);
  api::Integration one;
  one.set_entry(PrintableText(entry));
  one.set_kind(std::string(row.name));
  one.set_address(config::ShownAddress(all, entry));
  all[entry]["enable"] = in_use ? "on" : "off";
  for (const auto& [key, value] : all[entry]) {
    if (config::IsHiddenKey(row, key)) {
      one.add_secrets_set(key);
    } else if (config::IsListed(row.applied, key)) {
      api::IntegrationValue& shown = *one.add_values();
      shown.set_key(key);
      shown.set_value(PrintableLines(config::StoredForm(row, key, value)));
    }
  }
  for (const auto& variable : variables[entry]) one.add_from_variables(variable.first);
  if (const std::string target = s3::EventTargetOfEntry(one.entry()); !target.empty())
    one.set_arn(s3::EventTargetArn(target));
  if (!in_use) {
    one.set_health(api::Integration::HEALTH_DISABLED);
  } else if (const absl::Status valid = config::CheckService(all, entry); !valid.ok()) {
    one.set_health(api::Integration::HEALTH_INVALID);
    one.set_problem(PrintableText(valid.message()));
  }
  return one;
}

absl::StatusOr<api::Webhook> ReadTargetUse(Call& call, const std::string& entry) {
  if (s3::EventTargetOfEntry(entry).empty()) return api::Webhook();
  ASSIGN_OR_RETURN(const auto targets, switchover::CallHere<api::ListWebhooksResponse>(
                                           call, api::ListWebhooksRequest()));
  return UseOfEntry(targets, entry);
}

absl::StatusOr<api::ListIntegrationsResponse> ListIntegrations(
    Call& call, const api::ListIntegrationsRequest& request) {
  api::ListIntegrationsResponse response;
  for (api::IntegrationKind& kind : IntegrationKinds()) {
    if (CheckEntryAction(call, kind.kind()).ok()) *response.add_kinds() = std::move(kind);
  }
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(call.client));
  HealthReader health(call);
  absl::Status known;
  for (const auto& [entry, values] : config::Overlay(stored.settings, VariablesOf(call, stored))) {
    if (!HasIntegration(call, stored, entry) || !CheckEntryAction(call, entry).ok()) continue;
    api::Integration& one = *response.add_integrations();
    one = DescribeIntegration(call, stored, entry);
    if (!request.skip_health()) known.Update(health.Add(one));
  }
  if (!known.ok())
    response.add_warnings("the health is not known: " + PrintableText(known.message()));
  return response;
}

}  // namespace ballast::admin
