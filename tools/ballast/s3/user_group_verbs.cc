// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "protos/admin_identities.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/identity_text.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

// `ballast user group`.

namespace ballast::s3 {
namespace {

struct UserGroupFlags {
  std::string name;
  std::vector<std::string> members;
};

std::string GroupsText(const google::protobuf::RepeatedPtrField<api::UserGroup>& groups) {
  client::Table table(std::vector(4, client::Table::Align::kLeft));
  table.Row({"group", "state", "policies", "members"});
  for (const api::UserGroup& group : groups) {
    table.Row({group.name(), group.disabled() ? "disabled" : "enabled", NamesText(group.policies()),
               NamesText(group.members())});
  }
  return table.ToString();
}

absl::Status RunUserGroupList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListUserGroupsResponse>(api::ListUserGroupsRequest()));
  return PrintEither(command, response, GroupsText(response.groups()));
}

absl::Status RunUserGroupShow(client::Command& command, const UserGroupFlags& flags) {
  api::GetUserGroupRequest request;
  request.set_name(flags.name);
  api::ListUserGroupsResponse one;
  ASSIGN_OR_RETURN(*one.add_groups(), command.Call<api::UserGroup>(request));
  return PrintEither(command, one.groups(0), GroupsText(one.groups()));
}

absl::Status RunUserGroupDelete(client::Command& command, const UserGroupFlags& flags) {
  api::RemoveUserGroupRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveUserGroupResponse>(request));
  return PrintEither(command, response, "");
}

// A subcommand whose request `fill` completes.
template <typename Fill>
auto ChangeUserGroup(Fill fill) {
  return [fill](client::Command& command, const UserGroupFlags& flags) -> absl::Status {
    api::PutUserGroupRequest request;
    request.set_name(flags.name);
    fill(flags, request);
    ASSIGN_OR_RETURN(const auto response, command.Call<api::PutUserGroupResponse>(request));
    return PrintEither(command, response, "");
  };
}

}  // namespace

void AddUserGroupVerbs(client::Verbs& verbs) {
  verbs.Add("user group", "Manage groups of users, which give named policies to their members");
  const auto flags = std::make_shared<UserGroupFlags>();
  const auto add = [&](const std::string& word, const std::string& help, const std::string& more,
                       auto run) -> FlagSet& {
    return verbs
        .Add("user group " + word, help,
             [flags, run](client::Command& command) { return run(command, *flags); })
        .Positional("GROUP", &flags->name, "The group's name")
        .Footer(absl::StrCat("Example: ballast user group ", word, " staff", more));
  };
  add("add", "Create a group if it is missing, and add members", " alice bob",
      ChangeUserGroup([](const UserGroupFlags& given, api::PutUserGroupRequest& request) {
        request.set_create(true);
        request.mutable_add_members()->Add(given.members.begin(), given.members.end());
      }))
      .Positionals("USER", &flags->members, "The new members", /*required=*/false);
  add("remove", "Remove members from a group", " bob",
      ChangeUserGroup([](const UserGroupFlags& given, api::PutUserGroupRequest& request) {
        request.mutable_remove_members()->Add(given.members.begin(), given.members.end());
      }))
      .Positionals("USER", &flags->members, "The members who leave");
  for (const bool disabled : {true, false}) {
    add(disabled ? "disable" : "enable",
        disabled ? "Suspend a group's policies" : "Apply a group's policies again", "",
        ChangeUserGroup([disabled](const UserGroupFlags&, api::PutUserGroupRequest& request) {
          request.set_disabled(disabled);
        }));
  }
  add("show", "Show a group", "", RunUserGroupShow);
  verbs.Add("user group list", "List the groups with their policies and members", RunUserGroupList)
      .Footer("Example: ballast user group list");
  add("delete", "Delete a group that has no members", "", RunUserGroupDelete);
}

}  // namespace ballast::s3
