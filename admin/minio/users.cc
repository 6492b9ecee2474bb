// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "admin/methods/ldap/entries.h"
#include "admin/minio/handlers.h"
#include "admin/minio/json_fields.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin::minio {
namespace {

absl::StatusOr<api::UserGroup> ReadGroup(const Exchange& exchange, const std::string& name) {
  api::GetUserGroupRequest request;
  request.set_name(name);
  return exchange.Call<api::UserGroup>(request, NoSuchGroup());
}

Value InfoOf(const api::User& user) {
  Value info = {{"status", StatusText(user.disabled())},
                {"updatedAt", TimeText(user.created_unix_ms())}};
  if (!user.policies().empty()) info["policyName"] = absl::StrJoin(user.policies(), ",");
  if (!user.groups().empty()) info["memberOf"] = user.groups();
  return info;
}

}  // namespace

absl::StatusOr<api::User> ReadUser(const Exchange& exchange, const std::string& name) {
  api::GetUserRequest request;
  request.set_name(name);
  return exchange.Call<api::User>(request, NoSuchUser());
}

absl::StatusOr<api::ListUsersResponse> ReadUsers(const Exchange& exchange) {
  api::ListUsersRequest request;
  request.set_omit_rights(true);
  return exchange.Call<api::ListUsersResponse>(request);
}

Body AddUser(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  const std::optional<bool> disabled = fields.Disabled("status");
  api::CreateUserRequest create;
  create.set_name(exchange.Parameter("accessKey"));
  create.set_secret(fields.Text("secretKey"));
  create.set_disabled(disabled.value_or(false));
  create.set_minio_rules(true);
  RETURN_IF_ERROR(fields.status());
  if (create.secret().empty()) return s3::MakeError(kInvalidParameter, "'secretKey' is required");
  absl::Status not_created;
  if (!ReadUser(exchange, create.name()).ok()) {
    not_created = exchange.Do(create);
    if (not_created.ok()) return "";
    // Another request may have created the user meanwhile.
    if (!absl::IsAlreadyExists(not_created)) return not_created;
  }
  api::UpdateUserRequest update;
  update.set_name(create.name());
  update.set_secret(create.secret());
  if (disabled.has_value()) update.set_disabled(*disabled);
  return NoBody(
      Recode(exchange.Do(update, not_created), absl::StatusCode::kAlreadyExists, kIdTaken));
}

Body ChangeOwnSecret(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  api::UpdateKeyRequest request;
  request.set_id(exchange.requester.access_key_id);
  request.set_secret(fields.Text("secretKey"));
  RETURN_IF_ERROR(fields.status());
  return NoBody(exchange.Do(request, NoSuchUser()));
}

Body RemoveUser(Exchange& exchange) {
  api::RemoveUserRequest request;
  request.set_name(exchange.Parameter("accessKey"));
  if (request.name() == exchange.requester.account)
    return s3::MakeError(kInvalidParameter, "users cannot remove themselves");
  return NoBody(exchange.Do(request, NoSuchUser()));
}

Body SetUserStatus(Exchange& exchange) {
  ASSIGN_OR_RETURN(const bool disabled, exchange.DisabledParameter());
  api::UpdateUserRequest request;
  request.set_name(exchange.Parameter("accessKey"));
  request.set_disabled(disabled);
  if (request.name() == exchange.requester.account)
    return s3::MakeError(kInvalidParameter, "users cannot enable or disable themselves");
  return NoBody(exchange.Do(request, NoSuchUser()));
}

Body DescribeUser(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::User user, ReadUser(exchange, exchange.Parameter("accessKey")));
  return TextOf(InfoOf(user));
}

Body ListUsers(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::ListUsersResponse all, ReadUsers(exchange));
  Value users = Value::object();
  for (const api::User& user : all.users()) users[user.name()] = InfoOf(user);
  return TextOf(users);
}

Body UpdateGroupMembers(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  const std::string name = fields.Text("group");
  const std::vector<std::string> members = fields.Texts("members");
  const bool removes = fields.Flag("isRemove");
  RETURN_IF_ERROR(fields.status());
  if (removes && members.empty()) {
    api::RemoveUserGroupRequest request;
    request.set_name(name);
    return NoBody(Recode(exchange.Do(request, NoSuchGroup()), absl::StatusCode::kFailedPrecondition,
                         kGroupNotEmpty));
  }
  if (removes) RETURN_IF_ERROR(ReadGroup(exchange, name).status());
  api::PutUserGroupRequest request;
  request.set_name(name);
  request.set_create(!removes);
  (removes ? request.mutable_remove_members() : request.mutable_add_members())
      ->Assign(members.begin(), members.end());
  return NoBody(exchange.Do(request, NoSuchUser()));
}

Body DescribeGroup(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::UserGroup group, ReadGroup(exchange, exchange.Parameter("group")));
  return TextOf({{"name", group.name()},
                 {"status", StatusText(group.disabled())},
                 {"members", group.members()},
                 {"policy", absl::StrJoin(group.policies(), ",")},
                 {"updatedAt", TimeText(group.created_unix_ms())}});
}

Body ListGroups(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto all,
                   exchange.Call<api::ListUserGroupsResponse>(api::ListUserGroupsRequest()));
  Value names = Value::array();
  for (const api::UserGroup& group : all.groups()) names.push_back(group.name());
  return TextOf(names);
}

Body SetGroupStatus(Exchange& exchange) {
  ASSIGN_OR_RETURN(const bool disabled, exchange.DisabledParameter());
  api::PutUserGroupRequest request;
  request.set_name(exchange.Parameter("group"));
  request.set_disabled(disabled);
  return NoBody(exchange.Do(request, NoSuchGroup()));
}

namespace {

std::string NowText() { return TimeText(absl::ToUnixMillis(RealClock().WallNow())); }

// The policies of directory users.

using LdapMappings = std::map<std::string, api::LdapMapping>;  // by MappingName

Value LdapGroupEntity(const api::LdapMapping& mapping) {
  return {{"group", mapping.dn()}, {"policies", mapping.policies()}};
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
      user["policies"] = own->second.policies();
    } else if (!user.contains("memberOfMappings")) {
      continue;
    }
    result["userMappings"].push_back(std::move(user));
  }
}

absl::StatusOr<api::AttachPoliciesResponse> ChangeLdapPolicies(
    const Exchange& exchange, const api::AttachPoliciesRequest& change) {
  for (const std::string& name : change.attach()) {
    api::GetNamedPolicyRequest policy;
    policy.set_name(name);
    RETURN_IF_ERROR(exchange.Do(policy, NoSuchPolicy()));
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

// Adds what the query selects. With `only_dns`, it takes no user's name for a login name.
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
                  attach ? changed.attached() : changed.detached()},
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
  return NoBody(Recode(exchange.Do(request), absl::StatusCode::kInvalidArgument, kMalformedPolicy));
}

Body RemovePolicy(Exchange& exchange) {
  api::RemoveNamedPolicyRequest request;
  request.set_name(exchange.Parameter("name"));
  const absl::Status status = exchange.Do(request);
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
  return NoBody(
      ChangePolicies(exchange, is_group ? "" : holder, is_group ? holder : "", std::move(request))
          .status());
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
    by_group[group.name()] = {{"group", group.name()}, {"policies", group.policies()}};
    if (wanted_groups.contains(group.name()))
      result["groupMappings"].push_back(by_group[group.name()]);
  }
  for (const api::User& user : users.users()) {
    add_holder("users", user);
    if (!wanted_users.contains(user.name())) continue;
    Value mapping = {{"user", user.name()}, {"policies", user.policies()}};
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
    const absl::Status checked = exchange.Do(request);
    if (!absl::IsNotFound(checked)) RETURN_IF_ERROR(checked);
    return s3::MakeError(kInvalidParameter,
                         "name a directory user by DN; for any other, disable the key or the user, "
                         "which ends their sessions");
  }
  return NoBody(Recode(exchange.Do(request), absl::StatusCode::kNotFound, kUnknownUser));
}

}  // namespace ballast::admin::minio
