// SPDX-License-Identifier: Apache-2.0
#include "client/admin/user_groups.h"

#include <map>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/admin/users.h"
#include "common/base/status_macros.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/methods/edited.h"
#include "gateway/admin/methods/identity_plan.h"
#include "protos/admin_identities.pb.h"

namespace ballast::admin {
namespace {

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
    Call& call, const std::vector<client::UserGroup>& groups) {
  api::ListUserGroupsResponse response;
  std::map<std::string, api::UserGroup*> by_name;
  for (const client::UserGroup& group : groups)
    *(by_name[group.name] = response.add_groups()) = UserGroupMessage(group);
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
    for (const std::string& name : joins ? request.add_members() : request.remove_members())
      RETURN_IF_ERROR(users.Change(name, move).status());
  }
  return api::PutUserGroupResponse();
}

absl::StatusOr<api::UserGroup> GetUserGroup(Call& call, const api::GetUserGroupRequest& request) {
  return DescribeGroup(call, request.name());
}

absl::StatusOr<api::ListUserGroupsResponse> ListUserGroups(Call& call,
                                                           const api::ListUserGroupsRequest&) {
  ASSIGN_OR_RETURN(const auto groups, client::UserGroups(call.client).List());
  return DescribeGroups(call, groups);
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

void AddUserGroupMethods(Handlers& handlers) {
  handlers.Add(PutUserGroup);
  handlers.Add(GetUserGroup);
  handlers.Add(ListUserGroups);
  handlers.Add(RemoveUserGroup);
}

}  // namespace ballast::admin
