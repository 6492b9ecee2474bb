// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/named_policies.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/oidc/discovery.h"
#include "gateway/s3/oidc/fetch.h"
#include "gateway/s3/oidc/provider_store.h"
#include "protos/admin_openid.pb.h"

namespace ballast::admin {
namespace {

s3::oidc::Provider OpenIdProviderOf(const api::PutOpenIdProviderRequest& request) {
  s3::oidc::Provider provider{
      .name = request.name(),
      .display_name = request.display_name(),
      .config_url = request.config_url(),
      .issuer = request.issuer(),
      .jwks = request.jwks(),
      .certificates = request.authorities(),
      .client_id = request.client_id(),
      .client_secret = request.client_secret(),
      .scopes = {request.scopes().begin(), request.scopes().end()},
      .redirect_uri = request.redirect_uri(),
      .claim_userinfo = request.claim_userinfo(),
      .policy_claim = request.policy_claim(),
      .role_policies = {request.role_policies().begin(), request.role_policies().end()},
      .groups_claim = request.groups_claim(),
      .any_subject = request.any_subject()};
  if (provider.policy_claim.empty() && provider.role_policies.empty())
    provider.policy_claim = s3::oidc::kDefaultPolicyClaim;
  for (const api::OpenIdCondition& condition : request.conditions()) {
    std::vector<std::string>& patterns = provider.conditions[condition.claim()];
    patterns.insert(patterns.end(), condition.patterns().begin(), condition.patterns().end());
  }
  return provider;
}

api::OpenIdProvider OpenIdProviderView(const s3::oidc::Provider& provider) {
  api::OpenIdProvider view;
  view.set_name(provider.name);
  view.set_role_arn(s3::oidc::RoleArnOf(provider));
  view.set_config_url(provider.config_url);
  view.set_issuer(provider.issuer);
  view.set_client_id(provider.client_id);
  view.mutable_scopes()->Assign(provider.scopes.begin(), provider.scopes.end());
  view.set_redirect_uri(provider.redirect_uri);
  view.set_display_name(provider.display_name);
  view.set_policy_claim(provider.policy_claim);
  view.mutable_role_policies()->Assign(provider.role_policies.begin(),
                                       provider.role_policies.end());
  view.set_groups_claim(provider.groups_claim);
  for (const auto& [claim, patterns] : provider.conditions) {
    api::OpenIdCondition& condition = *view.add_conditions();
    condition.set_claim(claim);
    condition.mutable_patterns()->Assign(patterns.begin(), patterns.end());
  }
  view.set_any_subject(provider.any_subject);
  view.set_claim_userinfo(provider.claim_userinfo);
  for (const auto& [accounts, policies] : provider.service_accounts)
    view.add_service_accounts(absl::StrCat(accounts, "=", absl::StrJoin(policies, ",")));
  return view;
}

absl::StatusOr<api::OpenIdProvider> PutOpenIdProvider(
    Call& call, const api::PutOpenIdProviderRequest& request) {
  const s3::oidc::Provider provider = OpenIdProviderOf(request);
  RETURN_IF_ERROR(s3::oidc::ProviderStore(call.client).Add(provider, request.replace()));
  api::OpenIdProvider view = OpenIdProviderView(provider);
  for (const std::string& name : provider.role_policies) {
    if (absl::IsNotFound(client::NamedPolicies(call.client).Find(name).status()))
      view.add_warnings(absl::StrCat("the policy '", name, "' does not exist"));
  }
  const auto metadata = s3::oidc::Discovery(s3::oidc::Fetch, RealClock()).Get(provider);
  if (!metadata.ok()) view.add_warnings(std::string(metadata.status().message()));
  return view;
}

absl::StatusOr<api::ListOpenIdProvidersResponse> ListOpenIdProviders(
    Call& call, const api::ListOpenIdProvidersRequest&) {
  s3::oidc::ProviderStore store(call.client);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, store.Names());
  api::ListOpenIdProvidersResponse response;
  for (const std::string& name : names) {
    const absl::StatusOr<s3::oidc::StoredProvider> stored = store.Read(name);
    if (absl::IsNotFound(stored.status())) continue;
    RETURN_IF_ERROR(stored.status());
    if (stored->session_secret.empty()) {
      response.add_warnings(
          absl::StrCat("the record of OpenID provider '", name,
                       "' is damaged or has another sealing key; add it again with "
                       "'ballast openid add --replace'"));
      continue;
    }
    api::OpenIdProvider& view = *response.add_providers() = OpenIdProviderView(stored->settings);
    view.set_from_variables(!stored->nodes.empty());
  }
  return response;
}

absl::StatusOr<api::RemoveOpenIdProviderResponse> RemoveOpenIdProvider(
    Call& call, const api::RemoveOpenIdProviderRequest& request) {
  s3::oidc::ProviderStore store(call.client);
  api::RemoveOpenIdProviderResponse response;
  if (const auto stored = store.Read(request.name()); stored.ok() && !stored->nodes.empty()) {
    return absl::FailedPreconditionError(
        "the next start would bring this provider back; restart the nodes without its "
        "MINIO_IDENTITY_OPENID_* variables or --service-accounts, or remove it with 'mc admin "
        "config', and then run this command to remove its users");
  }
  ASSIGN_OR_RETURN(const uint64_t users, store.Remove(request.name()));
  response.set_removed(request.name());
  response.set_removed_users(users);
  return response;
}

}  // namespace

void AddOpenIdMethods(Handlers& handlers) {
  handlers.Add(PutOpenIdProvider);
  handlers.Add(ListOpenIdProviders);
  handlers.Add(RemoveOpenIdProvider);
}

}  // namespace ballast::admin
