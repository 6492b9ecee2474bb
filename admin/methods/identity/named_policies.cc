// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/identity/named_policies.h"

#include <map>

#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "admin/methods/edited.h"
#include "admin/methods/identity/identity_plan.h"
#include "admin/methods/identity/identity_transfer.h"
#include "catalog/identity/named_policies.h"
#include "catalog/identity/users.h"
#include "catalog/policy/policy.h"
#include "catalog/records/parallel_calls.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "protos/admin_identities.pb.h"

namespace ballast::admin {
namespace {

api::NamedPolicy PolicyMessage(const client::NamedPolicy& policy) {
  api::NamedPolicy message;
  message.set_name(policy.name);
  message.set_policy(policy.text);
  message.set_built_in(policy.built_in);
  message.set_created_unix_ms(policy.created_unix_ms);
  message.set_updated_unix_ms(policy.updated_unix_ms);
  return message;
}

absl::Status AddHolders(Call& call, const std::map<std::string, api::NamedPolicy*>& by_name) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(call.client).List());
  ASSIGN_OR_RETURN(const auto groups, client::UserGroups(call.client).List());
  const auto add = [&by_name](const auto& policies, const std::string& holder, bool is_group) {
    for (const std::string& name : policies) {
      if (const auto found = by_name.find(name); found != by_name.end())
        *(is_group ? found->second->add_groups() : found->second->add_users()) = holder;
    }
  };
  for (const client::User& user : users) add(user.policies, user.name, /*is_group=*/false);
  for (const client::UserGroup& group : groups) add(group.policies, group.name, /*is_group=*/true);
  const absl::StatusOr<MappingEntries> mappings = ReadMappingEntries(call.client);
  if (!client::IsUnreadableRecord(mappings.status())) RETURN_IF_ERROR(mappings.status());
  for (const auto& [key, mapping] : mappings.value_or(MappingEntries()))
    add(mapping.policies().names(), mapping.dn(), mapping.group());
  return absl::OkStatus();
}

absl::StatusOr<api::NamedPolicy> PutNamedPolicy(Call& call,
                                                const api::PutNamedPolicyRequest& request) {
  RETURN_IF_ERROR(client::ValidatePolicyName(request.name()));
  RETURN_IF_ERROR(s3::iam::ParseNamedPolicy(request.policy()).status());
  const auto check = [&request](const client::NamedPolicy& present) {
    if (present.built_in && present.text != request.policy()) {
      return absl::FailedPreconditionError(
          absl::StrCat("policy '", present.name,
                       "' is built in; create one with another name, and attach that"));
    }
    return CheckEditedPolicy(request, present.text);
  };
  ASSIGN_OR_RETURN(
      const client::NamedPolicy policy,
      client::NamedPolicies(call.client).PutIf(request.name(), request.policy(), check));
  api::NamedPolicy message = PolicyMessage(policy);
  for (const std::string& warning : s3::iam::PolicyWarnings(request.policy()))
    message.add_warnings(absl::StrCat("warning: ", warning));
  return message;
}

absl::StatusOr<api::NamedPolicy> GetNamedPolicy(Call& call,
                                                const api::GetNamedPolicyRequest& request) {
  ASSIGN_OR_RETURN(const client::NamedPolicy policy,
                   client::NamedPolicies(call.client).Find(request.name()));
  api::NamedPolicy message = PolicyMessage(policy);
  if (request.with_holders()) RETURN_IF_ERROR(AddHolders(call, {{policy.name, &message}}));
  return message;
}

absl::StatusOr<api::ListNamedPoliciesResponse> ListNamedPolicies(
    Call& call, const api::ListNamedPoliciesRequest& request) {
  ASSIGN_OR_RETURN(const auto policies, client::NamedPolicies(call.client).List());
  api::ListNamedPoliciesResponse response;
  std::map<std::string, api::NamedPolicy*> by_name;
  for (const client::NamedPolicy& policy : policies)
    *(by_name[policy.name] = response.add_policies()) = PolicyMessage(policy);
  if (request.with_holders()) RETURN_IF_ERROR(AddHolders(call, by_name));
  return response;
}

absl::StatusOr<api::RemoveNamedPolicyResponse> RemoveNamedPolicy(
    Call& call, const api::RemoveNamedPolicyRequest& request) {
  client::NamedPolicies policies(call.client);
  RETURN_IF_ERROR(policies.Find(request.name()).status());
  api::NamedPolicy holders;
  RETURN_IF_ERROR(AddHolders(call, {{request.name(), &holders}}));
  if (const int count = holders.users_size() + holders.groups_size(); count > 0) {
    const bool user = holders.users_size() > 0;
    return absl::FailedPreconditionError(absl::StrCat(
        "policy '", request.name(), "' is attached to ", user ? "user '" : "group '",
        user ? holders.users(0) : holders.groups(0), "'",
        count > 1 ? absl::StrCat(" and ", count - 1, " more") : "", "; detach it first"));
  }
  RETURN_IF_ERROR(policies.Remove(request.name()));
  return api::RemoveNamedPolicyResponse();
}

absl::StatusOr<api::AttachPoliciesResponse> AttachPolicies(
    Call& call, const api::AttachPoliciesRequest& request) {
  RETURN_IF_ERROR(CheckAttachment(request));
  for (const std::string& name : request.attach()) {
    RETURN_IF_ERROR(client::NamedPolicies(call.client).Find(name).status());
  }
  api::AttachPoliciesResponse response;
  if (request.has_group()) {
    const auto change = [&](client::UserGroup& group) {
      RETURN_IF_ERROR(CheckEditedAttachment(request, group.policies));
      ApplyAttachment(request, group.policies, response);
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(client::UserGroups(call.client)
                        .TryChange(request.group(), /*create=*/false, change)
                        .status());
  } else {
    const auto change = [&](client::User& user) {
      RETURN_IF_ERROR(CheckEditedAttachment(request, user.policies));
      ApplyAttachment(request, user.policies, response);
      return user.provider.empty() || response.attached().empty() ? absl::OkStatus()
                                                                  : SetByProvider(user);
    };
    RETURN_IF_ERROR(client::Users(call.client).Change(request.user(), change).status());
  }
  return response;
}

// Without the members.
api::UserGroup UserGroupMessage(const client::UserGroup& group) {
  api::UserGroup message;
  message.set_name(group.name);
  message.set_disabled(group.disabled);
  message.mutable_policies()->Add(group.policies.begin(), group.policies.end());
  message.set_created_unix_ms(group.created_unix_ms);
  return message;
}

absl::StatusOr<api::ListUserGroupsResponse> DescribeGroups(
    Call& call, const std::vector<client::UserGroup>& groups, bool with_members = true) {
  api::ListUserGroupsResponse response;
  std::map<std::string, api::UserGroup*> by_name;
  for (const client::UserGroup& group : groups)
    *(by_name[group.name] = response.add_groups()) = UserGroupMessage(group);
  if (!with_members) return response;
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(call.client).List());
  for (const client::User& user : users) {
    for (const std::string& name : user.groups) {
      if (const auto found = by_name.find(name); found != by_name.end())
        found->second->add_members(user.name);
    }
  }
  return response;
}

absl::StatusOr<api::UserGroup> DescribeGroup(Call& call, const std::string& name) {
  ASSIGN_OR_RETURN(const client::UserGroup group, client::UserGroups(call.client).Find(name));
  ASSIGN_OR_RETURN(const api::ListUserGroupsResponse described, DescribeGroups(call, {group}));
  return described.groups(0);
}

absl::StatusOr<api::PutUserGroupResponse> PutUserGroup(Call& call,
                                                       const api::PutUserGroupRequest& request) {
  client::Users users(call.client);
  for (const std::string& name : request.add_members()) {
    if (absl::c_linear_search(request.remove_members(), name)) {
      return absl::InvalidArgumentError(
          absl::StrCat("user '", name, "' is both added and removed"));
    }
    ASSIGN_OR_RETURN(const client::User user, users.Find(name));
    if (!user.provider.empty()) return SetByProvider(user);
  }
  for (const std::string& name : request.remove_members())
    RETURN_IF_ERROR(users.Find(name).status());
  const auto change = [&](client::UserGroup& group) {
    RETURN_IF_ERROR(CheckEdited(request,
                                group.generation == 0 ? api::UserGroup() : UserGroupMessage(group),
                                {"name", "created_unix_ms", "disabled", "policies"}, "the group"));
    if (request.has_disabled()) group.disabled = request.disabled();
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      client::UserGroups(call.client).TryChange(request.name(), request.create(), change).status());
  for (const bool joins : {false, true}) {
    const auto move = [&](client::User& user) {
      std::erase(user.groups, request.name());
      if (joins) user.groups.push_back(request.name());
      return absl::OkStatus();
    };
    const auto& names = joins ? request.add_members() : request.remove_members();
    RETURN_IF_ERROR(client::CallInParallel(
        names.size(), [&](int i) { return users.Change(names[i], move).status(); }));
  }
  return api::PutUserGroupResponse();
}

absl::StatusOr<api::UserGroup> GetUserGroup(Call& call, const api::GetUserGroupRequest& request) {
  return DescribeGroup(call, request.name());
}

absl::StatusOr<api::ListUserGroupsResponse> ListUserGroups(Call& call,
                                                           const api::ListUserGroupsRequest&) {
  ASSIGN_OR_RETURN(const auto groups, client::UserGroups(call.client).List());
  return DescribeGroups(call, groups, /*with_members=*/!call.is_brief);
}

absl::StatusOr<api::RemoveUserGroupResponse> RemoveUserGroup(
    Call& call, const api::RemoveUserGroupRequest& request) {
  ASSIGN_OR_RETURN(const api::UserGroup group, DescribeGroup(call, request.name()));
  if (!group.members().empty()) {
    return absl::FailedPreconditionError(absl::StrCat("group '", group.name(),
                                                      "' has members, such as '", group.members(0),
                                                      "'; remove them first"));
  }
  RETURN_IF_ERROR(client::UserGroups(call.client).Remove(request.name()));
  return api::RemoveUserGroupResponse();
}

}  // namespace

void AddNamedPolicyMethods(Handlers& handlers) {
  handlers.Add(PutNamedPolicy, GetNamedPolicy, ListNamedPolicies, RemoveNamedPolicy, AttachPolicies,
               PutUserGroup, GetUserGroup, ListUserGroups, RemoveUserGroup);
}

}  // namespace ballast::admin
