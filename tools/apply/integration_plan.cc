// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/integration_plan.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/contract.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/minio_config.h"
#include "gateway/s3/model/notification_rules.h"

namespace ballast::apply {

absl::Status IntegrationPlan::At(int line, const absl::Status& status) const {
  if (status.ok()) return status;
  // INVALID_ARGUMENT would promise that nothing was changed.
  return {absl::IsInvalidArgument(status) ? absl::StatusCode::kFailedPrecondition : status.code(),
          Located(document_.path, line, status.message())};
}

absl::Status IntegrationPlan::NoteRefusal(int line, const absl::Status& status) {
  if (!absl::IsInvalidArgument(status) && !absl::IsFailedPrecondition(status) &&
      !absl::IsNotFound(status)) {
    return At(line, status);
  }
  problems_.Add(line, status.message());
  return absl::OkStatus();
}

absl::Status IntegrationPlan::Plan() {
  for (const Integration& one : document_.integrations) RETURN_IF_ERROR(PlanIntegration(one));
  for (const Mapping& one : document_.ldap_mappings) RETURN_IF_ERROR(PlanMapping(one));
  for (const WantedBucket& bucket : document_.buckets) {
    if (bucket.events.has_value()) RETURN_IF_ERROR(CheckTargets(*bucket.events));
  }
  return absl::OkStatus();
}

absl::Status IntegrationPlan::PlanIntegration(const Integration& wanted) {
  api::PutIntegrationRequest request = wanted.value;
  request.set_dry_run(true);
  if (mode_ == Mode::kStart) request.set_skip_test(true);
  api::PutIntegrationResponse response;
  const absl::Status status = admin_(request, response);
  // Only a running Vault can show that its new settings open the stored keys, and only a running
  // store can deliver a backlog or replace a damaged record.
  if (mode_ == Mode::kStart && (absl::IsFailedPrecondition(status) || absl::IsDataLoss(status))) {
    report_.postponed.push_back(request.entry());
    report_.warnings.push_back(
        Located(document_.path, wanted.line, absl::StrCat("NOT applied: ", status.message())));
    return absl::OkStatus();
  }
  if (!status.ok()) return NoteRefusal(wanted.line, status);
  const auto& keys = response.changed_keys();
  if (keys.empty()) {
    ++report_.unchanged;
    return absl::OkStatus();
  }
  integrations_.emplace_back(wanted).value.set_skip_test(true);
  report_.changes.push_back(
      {"integration", request.entry(), response.created(), {keys.begin(), keys.end()}});
  return absl::OkStatus();
}

absl::Status IntegrationPlan::PlanMapping(const Mapping& wanted) {
  api::AttachLdapPoliciesRequest request = wanted.value;
  request.set_dry_run(true);
  api::AttachLdapPoliciesResponse response;
  const absl::Status status = admin_(request, response);
  if (!status.ok()) return NoteRefusal(wanted.line, status);
  if (response.attached().empty() && response.detached().empty()) {
    ++report_.unchanged;
    return absl::OkStatus();
  }
  for (const std::string& name : response.attached()) {
    if (document_.lines.contains({"policy", name})) continue;
    api::GetNamedPolicyRequest get;
    get.set_name(name);
    api::NamedPolicy policy;
    RETURN_IF_ERROR(NoteRefusal(wanted.line, admin_(get, policy)));
  }
  mappings_.push_back(wanted);
  const bool is_new =
      response.detached().empty() && response.attached_size() == response.policies_size();
  report_.changes.push_back(
      {request.has_user() ? "ldap_user" : "ldap_group", response.dn(), is_new, {}});
  return absl::OkStatus();
}

absl::Status IntegrationPlan::CheckTargets(const AtLine<std::string>& rules) {
  ASSIGN_OR_RETURN(const v1::Notifications parsed, s3::ParseNotifications(rules.value));
  for (const v1::Subscription& rule : parsed.subscriptions()) {
    const std::string entry = s3::EntryOfEventTarget(rule.target());
    if (document_.lines.contains({"integration", entry})) continue;
    if (!targets_.has_value())
      RETURN_IF_ERROR(At(rules.line, admin_(api::ListWebhooksRequest(), targets_.emplace())));
    if (absl::c_none_of(targets_->webhooks(),
                        [&rule](const api::Webhook& one) { return one.name() == rule.target(); })) {
      problems_.Add(rules.line, absl::StrCat("events: neither the file nor the store has ", entry));
    }
  }
  return absl::OkStatus();
}

absl::Status IntegrationPlan::Put(bool directory) {
  for (const Integration& one : integrations_) {
    if ((one.value.entry() == s3::config::kLdap) != directory) continue;
    api::PutIntegrationResponse response;
    RETURN_IF_ERROR(At(one.line, admin_(one.value, response)));
  }
  return absl::OkStatus();
}

absl::Status IntegrationPlan::RunDirectory() {
  for (const Mapping& one : mappings_) {
    api::AttachLdapPoliciesResponse response;
    RETURN_IF_ERROR(At(one.line, admin_(one.value, response)));
  }
  return Put(/*directory=*/true);
}

bool IntegrationPlan::changes_access() const {
  return !mappings_.empty() || absl::c_any_of(integrations_, [](const Integration& one) {
    return one.value.entry() == s3::config::kLdap;
  });
}

}  // namespace ballast::apply
