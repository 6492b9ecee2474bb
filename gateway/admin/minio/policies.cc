// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/ldap/entries.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/handlers.h"
#include "gateway/admin/minio/json_fields.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin::minio {
namespace {

std::string NowText() { return TimeText(absl::ToUnixMillis(RealClock().WallNow())); }

// Of the user or the group, whichever is not empty.
absl::StatusOr<api::AttachPoliciesResponse> ChangePolicies(const Exchange& exchange,
                                                           const std::string& user,
                                                           const std::string& group,
                                                           api::AttachPoliciesRequest request) {
  if (user.empty() == group.empty())
    return s3::MakeError(kInvalidParameter, "either a user or a group is required");
  group.empty() ? request.set_user(user) : request.set_group(group);
  if (exchange.is_ldap() || IsDn(user + group)) return ChangeLdapPolicies(exchange, request);
  RETURN_IF_ERROR(group.empty() ? ReadUser(exchange, user).status()
                                : ReadGroup(exchange, group).status());
  return exchange.Call<api::AttachPoliciesResponse>(request, NoSuchPolicy());
}

Body AttachOrDetach(const Exchange& exchange, bool attach) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  const std::string user = fields.Text("user");
  const std::string group = fields.Text("group");
  const std::vector<std::string> names = SplitNames(absl::StrJoin(fields.Texts("policies"), ","));
  RETURN_IF_ERROR(fields.status());
  if (names.empty()) return s3::MakeError(kInvalidParameter, "at least one policy is required");
  api::AttachPoliciesRequest request;
  (attach ? request.mutable_attach() : request.mutable_detach())
      ->Assign(names.begin(), names.end());
  ASSIGN_OR_RETURN(const auto changed, ChangePolicies(exchange, user, group, std::move(request)));
  return TextOf({{attach ? "policiesAttached" : "policiesDetached",
                  ListOf(attach ? changed.attached() : changed.detached())},
                 {"updatedAt", NowText()}});
}

std::set<std::string> ParameterValues(const Exchange& exchange, absl::string_view name) {
  std::set<std::string> values;
  for (const s3::QueryParameter& parameter : exchange.query.parameters()) {
    if (parameter.name == name) values.insert(parameter.value);
  }
  return values;
}

Body WithLdapEntities(const Exchange& exchange, Value result,
                      std::map<std::string, Value> by_policy) {
  RETURN_IF_ERROR(AddLdapEntities(exchange, /*only_dns=*/!exchange.is_ldap(), result, by_policy));
  for (auto& [name, mapping] : by_policy) result["policyMappings"].push_back(std::move(mapping));
  return TextOf(result);
}

}  // namespace

Body AddPolicy(Exchange& exchange) {
  const absl::StatusOr<Value> given = exchange.JsonBody();
  if (!given.ok()) {
    return s3::MakeError(kMalformedPolicy, InvalidJsonText("the policy", exchange.body));
  }
  const Value policy = PolicyFromMinio(*given);
  api::PutNamedPolicyRequest request;
  request.set_name(exchange.Parameter("name"));
  request.set_policy(policy == *given ? exchange.body : TextOf(policy));
  RETURN_IF_ERROR(Recode(exchange.Call<api::NamedPolicy>(request).status(),
                         absl::StatusCode::kInvalidArgument, kMalformedPolicy));
  return "";
}

Body RemovePolicy(Exchange& exchange) {
  api::RemoveNamedPolicyRequest request;
  request.set_name(exchange.Parameter("name"));
  const absl::Status status = exchange.Call<api::RemoveNamedPolicyResponse>(request).status();
  if (status.ok() || absl::IsNotFound(status)) return "";
  return Recode(status, absl::StatusCode::kFailedPrecondition, kPolicyInUse);
}

Body DescribePolicy(Exchange& exchange) {
  api::GetNamedPolicyRequest request;
  request.set_name(exchange.Parameter("name"));
  ASSIGN_OR_RETURN(const auto policy, exchange.Call<api::NamedPolicy>(request, NoSuchPolicy()));
  const Value document = PolicyForMinio(policy.policy());
  if (exchange.query.Get("v").empty()) return TextOf(document);
  Value info = {{"PolicyName", policy.name()}, {"Policy", document}};
  if (!policy.built_in()) {
    info["CreateDate"] = TimeText(policy.created_unix_ms());
    info["UpdateDate"] = TimeText(policy.updated_unix_ms());
  }
  return TextOf(info);
}

Body ListPolicies(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto all,
                   exchange.Call<api::ListNamedPoliciesResponse>(api::ListNamedPoliciesRequest()));
  Value documents = Value::object();
  for (const api::NamedPolicy& policy : all.policies())
    documents[policy.name()] = PolicyForMinio(policy.policy());
  return TextOf(documents);
}

Body AttachPolicies(Exchange& exchange) { return AttachOrDetach(exchange, true); }
Body DetachPolicies(Exchange& exchange) { return AttachOrDetach(exchange, false); }

Body ReplacePolicies(Exchange& exchange) {
  const std::string holder = exchange.Parameter("userOrGroup");
  const bool is_group = exchange.query.Get("isGroup") == "true";
  api::AttachPoliciesRequest request;
  request.set_detach_others(true);
  for (const std::string& name : SplitNames(exchange.query.Get("policyName")))
    request.add_attach(name);
  RETURN_IF_ERROR(
      ChangePolicies(exchange, is_group ? "" : holder, is_group ? holder : "", std::move(request))
          .status());
  return "";
}

Body ListPolicyEntities(Exchange& exchange) {
  const std::set<std::string> wanted_users = ParameterValues(exchange, "user");
  const std::set<std::string> wanted_groups = ParameterValues(exchange, "group");
  const std::set<std::string> wanted_policies = ParameterValues(exchange, "policy");
  const bool all_policies =
      wanted_users.empty() && wanted_groups.empty() && wanted_policies.empty();
  ASSIGN_OR_RETURN(const api::ListUsersResponse users, ReadUsers(exchange));
  ASSIGN_OR_RETURN(const auto groups,
                   exchange.Call<api::ListUserGroupsResponse>(api::ListUserGroupsRequest()));
  Value result = {{"timestamp", NowText()}};
  std::map<std::string, Value> by_policy;
  const auto add_holder = [&](const char* kind, const auto& holder) {
    for (const std::string& policy : holder.policies()) {
      if (!all_policies && !wanted_policies.contains(policy)) continue;
      by_policy[policy]["policy"] = policy;
      by_policy[policy][kind].push_back(holder.name());
    }
  };
  std::map<std::string, Value> by_group;
  for (const api::UserGroup& group : groups.groups()) {
    if (group.policies().empty()) continue;
    add_holder("groups", group);
    by_group[group.name()] = {{"group", group.name()}, {"policies", ListOf(group.policies())}};
    if (wanted_groups.contains(group.name()))
      result["groupMappings"].push_back(by_group[group.name()]);
  }
  for (const api::User& user : users.users()) {
    add_holder("users", user);
    if (!wanted_users.contains(user.name())) continue;
    Value mapping = {{"user", user.name()}, {"policies", ListOf(user.policies())}};
    for (const std::string& group : user.groups()) {
      if (by_group.contains(group)) mapping["memberOfMappings"].push_back(by_group[group]);
    }
    if (!user.policies().empty() || mapping.contains("memberOfMappings"))
      result["userMappings"].push_back(std::move(mapping));
  }
  return WithLdapEntities(exchange, std::move(result), std::move(by_policy));
}

Body ListLdapPolicyEntities(Exchange& exchange) {
  return WithLdapEntities(exchange, {{"timestamp", NowText()}}, {});
}

}  // namespace ballast::admin::minio
