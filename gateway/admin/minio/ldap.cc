// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "gateway/admin/ldap/entries.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/handlers.h"
#include "protos/admin_ldap.pb.h"

// The policies and sessions of directory users.

namespace ballast::admin::minio {
namespace {

using LdapMappings = std::map<std::string, api::LdapMapping>;  // by MappingName

Value LdapGroupEntity(const api::LdapMapping& mapping) {
  return {{"group", mapping.dn()}, {"policies", ListOf(mapping.policies())}};
}

void AddLdapUserEntities(const api::ListLdapPoliciesRequest& request,
                         const api::ListLdapPoliciesResponse& listed, const LdapMappings& mappings,
                         Value& result) {
  std::map<std::string, Value> users;
  for (const std::string& dn : request.users()) users[MappingName(dn, /*group=*/false)];
  for (const auto& membership : listed.memberships()) {
    Value& user = users[MappingName(membership.dn(), /*group=*/false)];
    user = {{"user", membership.dn()}, {"policies", nullptr}};
    for (const std::string& dn : membership.groups()) {
      user["memberOfMappings"].push_back(
          LdapGroupEntity(mappings.at(MappingName(dn, /*group=*/true))));
    }
  }
  for (auto& [name, user] : users) {
    if (const auto own = mappings.find(name); own != mappings.end()) {
      user["user"] = own->second.dn();
      user["policies"] = ListOf(own->second.policies());
    } else if (!user.contains("memberOfMappings")) {
      continue;
    }
    result["userMappings"].push_back(std::move(user));
  }
}

}  // namespace

absl::StatusOr<api::AttachPoliciesResponse> ChangeLdapPolicies(
    const Exchange& exchange, const api::AttachPoliciesRequest& change) {
  for (const std::string& name : change.attach()) {
    api::GetNamedPolicyRequest policy;
    policy.set_name(name);
    RETURN_IF_ERROR(exchange.Call<api::NamedPolicy>(policy, NoSuchPolicy()).status());
  }
  api::AttachLdapPoliciesRequest request;
  change.has_group() ? request.set_group(change.group()) : request.set_user(change.user());
  *request.mutable_attach() = change.attach();
  *request.mutable_detach() = change.detach();
  request.set_detach_others(change.detach_others());
  const auto changed = exchange.Call<api::AttachLdapPoliciesResponse>(request);
  RETURN_IF_ERROR(Recode(changed.status(), absl::StatusCode::kNotFound,
                         change.has_group() ? kUnknownGroup : kUnknownUser));
  api::AttachPoliciesResponse response;
  *response.mutable_attached() = changed->attached();
  *response.mutable_detached() = changed->detached();
  return response;
}

absl::Status AddLdapEntities(const Exchange& exchange, bool only_dns, Value& result,
                             std::map<std::string, Value>& by_policy) {
  api::ListLdapPoliciesRequest request;
  bool has_filter = false;
  for (const s3::QueryParameter& one : exchange.query.parameters()) {
    if (one.name == "user" && (!only_dns || IsDn(one.value))) request.add_users(one.value);
    if (one.name == "group") request.add_groups(one.value);
    if (one.name == "policy") request.add_policies(one.value);
    has_filter |= one.name == "user" || one.name == "group" || one.name == "policy";
  }
  ASSIGN_OR_RETURN(const auto listed, exchange.Call<api::ListLdapPoliciesResponse>(request));
  std::set<std::string> groups;
  for (const std::string& dn : request.groups()) groups.insert(MappingName(dn, /*group=*/true));
  LdapMappings mappings;
  for (const api::LdapMapping& mapping : listed.mappings()) {
    const std::string name = MappingName(mapping.dn(), mapping.group());
    mappings[name] = mapping;
    if (groups.contains(name)) result["groupMappings"].push_back(LdapGroupEntity(mapping));
    for (const std::string& policy : mapping.policies()) {
      if (has_filter && !absl::c_linear_search(request.policies(), policy)) continue;
      by_policy[policy]["policy"] = policy;
      by_policy[policy][mapping.group() ? "groups" : "users"].push_back(mapping.dn());
    }
  }
  AddLdapUserEntities(request, listed, mappings, result);
  return absl::OkStatus();
}

Body RevokeLdapSessions(Exchange& exchange) {
  if (exchange.query.Get("fullRevoke") != "true")
    return s3::MakeError(kInvalidParameter, "sessions have no types; revoke all with --all");
  api::EndLdapSessionsRequest request;
  request.set_user(exchange.Parameter("user"));
  if (request.user().empty()) request.set_user(exchange.requester.account);
  // mc uses this route for directory users, too. A plain name could mean a local user.
  if (exchange.path == "revoke-tokens/builtin" && !IsDn(request.user()) &&
      !request.user().starts_with("ldap$")) {
    request.clear_user();  // matches nobody, so that only the caller's right is checked
    const absl::Status checked = exchange.Call<api::EndLdapSessionsResponse>(request).status();
    if (!absl::IsNotFound(checked)) RETURN_IF_ERROR(checked);
    return s3::MakeError(kInvalidParameter,
                         "name a directory user by DN; for any other, disable the key or the user, "
                         "which ends their sessions");
  }
  RETURN_IF_ERROR(Recode(exchange.Call<api::EndLdapSessionsResponse>(request).status(),
                         absl::StatusCode::kNotFound, kUnknownUser));
  return "";
}

}  // namespace ballast::admin::minio
