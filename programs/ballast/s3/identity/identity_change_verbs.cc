// SPDX-License-Identifier: Apache-2.0
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/strip.h"
#include "admin/rate_limits.h"
#include "common/base/status_macros.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/policy_file.h"
#include "programs/ballast/s3/identity/identity_text.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_identities.pb.h"

namespace ballast::s3 {
namespace {

// `show`, `set`, `disable` and `enable` of `ballast user`, and the last three of `ballast key`.

struct ChangeFlags {
  std::string target;  // a user's name or a key's id
  std::string secret;
  client::FlagText name;
  client::FlagText description;
  client::FlagText policy;
  client::FlagText expires;
  client::FlagText create_buckets;
  client::FlagText manage_keys;
  client::FlagText minio_rules;
  bool keep_created = false;
};

absl::Status CheckChangeFlags(const ChangeFlags& flags, const Given& given) {
  if (given.contains("--secret") && flags.secret.empty())
    return client::Misuse("--secret must not be empty");
  bool any =
      !flags.secret.empty() || flags.name || flags.description || flags.policy || flags.expires;
  for (const client::FlagText& answer :
       {flags.create_buckets, flags.manage_keys, flags.minio_rules}) {
    if (answer.has_value() && answer != "yes" && answer != "no")
      return client::Misuse(absl::StrCat("'", *answer, "' is neither yes nor no"));
    any |= answer.has_value();
  }
  return any ? absl::OkStatus() : client::Misuse("name something to change");
}

std::string UserText(const api::User& user) {
  const auto answer = [](bool value) { return value ? "yes" : "no"; };
  auto table = client::Table::Of({"user", user.name()});
  table.Row({"display name", user.display_name()});
  table.Row({"email", user.email().empty() ? "-" : user.email()});
  table.Row({"state", user.disabled() ? "disabled" : "enabled"});
  table.Row({"own policy", answer(user.has_policy())});
  table.Row({"policies", NamesText(user.policies())});
  table.Row({"groups", NamesText(user.groups())});
  table.Row({"creates buckets", CreatesBucketsText(user)});
  table.Row({"manages keys", answer(user.manages_keys())});
  table.Row({"MinIO's rules", answer(user.minio_rules())});
  table.Row({"owns", NamesText(user.buckets())});
  if (user.has_limits()) table.Row({"limits", admin::LimitsText(user.limits())});
  if (user.has_provider())
    table.Row({"provider", absl::StrCat(user.provider(), ", subject ", user.subject())});
  return table.ToString();
}

absl::Status RunUserShow(client::Command& command, const ChangeFlags& flags) {
  ASSIGN_OR_RETURN(const auto user,
                   command.Call<api::User>(RequestFor<api::GetUserRequest>(flags.target)));
  return PrintEither(command, user, UserText(user));
}

absl::Status RunUserSet(client::Command& command, const ChangeFlags& flags,
                        api::UpdateUserRequest request) {
  request.set_name(flags.target);
  if (!flags.secret.empty()) request.set_secret(flags.secret);
  if (flags.name.has_value()) request.set_display_name(*flags.name);
  if (flags.create_buckets.has_value()) request.set_create_buckets(flags.create_buckets == "yes");
  if (flags.manage_keys.has_value()) request.set_manage_keys(flags.manage_keys == "yes");
  if (flags.minio_rules.has_value()) request.set_minio_rules(flags.minio_rules == "yes");
  return command.CallAndPrint(request);
}

absl::Status RunKeySet(client::Command& command, const ChangeFlags& flags,
                       api::UpdateKeyRequest request) {
  request.set_id(flags.target);
  if (!flags.secret.empty()) request.set_secret(flags.secret);
  if (flags.name.has_value()) request.set_name(*flags.name);
  if (flags.description.has_value()) request.set_description(*flags.description);
  if (flags.expires.has_value()) request.set_expires(*flags.expires);
  if (flags.policy == "none") {
    request.set_policy("");
  } else if (flags.policy.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_policy(), client::ReadPolicyFile(*flags.policy));
  }
  if (flags.keep_created) request.set_disable_created(false);
  ASSIGN_OR_RETURN(const auto key, command.Call<api::AccessKey>(request));
  return PrintEither(command, key, DisabledKeysText(key.created()));
}

// Adds NOUN disable, enable and set, and returns the flags of the last.
template <typename Request>
FlagSet& AddChanges(client::Verbs& verbs, const std::string& noun,
                    const std::shared_ptr<ChangeFlags>& flags,
                    absl::Status (*run)(client::Command&, const ChangeFlags&, Request)) {
  const bool of_user = noun == "user";
  const std::string placeholder = of_user ? "NAME" : "ID";
  const std::string about = of_user ? "The user" : "Access key id, as shown by 'key list'";
  for (const bool disabled : {true, false}) {
    Request request;
    request.set_disabled(disabled);
    const std::string name = noun + (disabled ? " disable" : " enable");
    FlagSet& verb = verbs
                        .Add(name,
                             disabled ? absl::StrCat("Refuse all requests of a ", noun,
                                                     of_user ? "" : " and of those that it created",
                                                     "; takes effect within a second")
                                      : absl::StrCat("Accept the requests of a ", noun, " again"),
                             [flags, run, request](client::Command& command) {
                               return run(command, *flags, request);
                             })
                        .Positional(placeholder, &flags->target, about)
                        .Footer(absl::StrCat("Example: ballast ", name,
                                             of_user ? " alice" : " GZ3KQ5XN7M2DPA4RWT6B"));
    if (disabled && !of_user)
      verb.Bool("--keep-created", &flags->keep_created, kKeepCreatedHelp).Environment("");
  }
  return verbs
      .Add(
          noun + " set", absl::StrCat("Change a ", noun, "; omitted settings do not change"),
          [flags, run](client::Command& command) { return run(command, *flags, Request()); },
          [flags](const Given& given) { return CheckChangeFlags(*flags, given); })
      .Positional(placeholder, &flags->target, about);
}

// `ballast user group`.

struct UserGroupFlags {
  std::string name;
  std::vector<std::string> members;
};

std::string GroupsText(const google::protobuf::RepeatedPtrField<api::UserGroup>& groups) {
  auto table = client::Table::Of({"group", "state", "policies", "members"});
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
  api::ListUserGroupsResponse one;
  ASSIGN_OR_RETURN(*one.add_groups(),
                   command.Call<api::UserGroup>(RequestFor<api::GetUserGroupRequest>(flags.name)));
  return PrintEither(command, one.groups(0), GroupsText(one.groups()));
}

absl::Status RunUserGroupDelete(client::Command& command, const UserGroupFlags& flags) {
  return command.CallAndPrint(RequestFor<api::RemoveUserGroupRequest>(flags.name));
}

// A subcommand whose request `fill` completes.
template <typename Fill>
auto ChangeUserGroup(Fill fill) {
  return [fill](client::Command& command, const UserGroupFlags& flags) -> absl::Status {
    api::PutUserGroupRequest request;
    request.set_name(flags.name);
    fill(flags, request);
    return command.CallAndPrint(request);
  };
}

void AddUserGroupVerbs(client::Verbs& verbs) {
  verbs.Add("user group", "Manage groups of users, which give named policies to their members");
  const auto flags = std::make_shared<UserGroupFlags>();
  const auto add = [&](const std::string& word, const std::string& help, const std::string& more,
                       auto run) -> FlagSet& {
    return verbs.Add("user group " + word, help, flags, run)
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
  verbs.AddPlain("user group list", "List the groups with their policies and members",
                 RunUserGroupList);
  add("delete", "Delete a group that has no members", "", RunUserGroupDelete);
}

// The subcommands of `ballast policy` for named policies.

struct NamedPolicyFlags {
  std::string name;
  std::string file;
  std::vector<std::string> names;
  client::FlagText user;
  client::FlagText group;
};

absl::Status RunPolicyCreate(client::Command& command, const NamedPolicyFlags& flags) {
  api::PutNamedPolicyRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(*request.mutable_policy(), client::ReadPolicyFile(flags.file));
  const auto policy = command.Call<api::NamedPolicy>(request);
  return policy.ok() ? PrintEither(command, *policy, "")
                     : client::InFile(policy.status(), flags.file, request.policy());
}

absl::Status RunPolicyShow(client::Command& command, const NamedPolicyFlags& flags) {
  ASSIGN_OR_RETURN(const auto policy, command.Call<api::NamedPolicy>(
                                          RequestFor<api::GetNamedPolicyRequest>(flags.name)));
  return PrintEither(command, policy, absl::StrCat(absl::StripSuffix(policy.policy(), "\n"), "\n"));
}

absl::Status RunPolicyList(client::Command& command) {
  api::ListNamedPoliciesRequest request;
  request.set_with_holders(true);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListNamedPoliciesResponse>(request));
  auto table = client::Table::Of({"policy", "built in", "groups", "users"});
  for (const api::NamedPolicy& policy : response.policies()) {
    table.Row({policy.name(), policy.built_in() ? "yes" : "no", NamesText(policy.groups()),
               NamesText(policy.users())});
  }
  return PrintEither(command, response, table.ToString());
}

absl::Status RunPolicyDelete(client::Command& command, const NamedPolicyFlags& flags) {
  return command.CallAndPrint(RequestFor<api::RemoveNamedPolicyRequest>(flags.name));
}

absl::Status RunPolicyAttach(client::Command& command, const NamedPolicyFlags& flags, bool attach) {
  api::AttachPoliciesRequest request;
  flags.user.has_value() ? request.set_user(*flags.user)
                         : request.set_group(flags.group.value_or(""));
  (attach ? request.mutable_attach() : request.mutable_detach())
      ->Add(flags.names.begin(), flags.names.end());
  ASSIGN_OR_RETURN(const auto response, command.Call<api::AttachPoliciesResponse>(request));
  RETURN_IF_ERROR(CheckDetached(request.detach(), response.detached()));
  return PrintEither(command, response,
                     absl::StrCat("policies of ", request.user(), request.group(), ": ",
                                  NamesText(response.policies()), "\n"));
}

void AddNamedPolicyVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<NamedPolicyFlags>();
  const auto add = [&](const std::string& name, const std::string& help, auto run) -> FlagSet& {
    return verbs.Add(name, help, flags, run).Positional("NAME", &flags->name, "The named policy");
  };
  add("policy create", "Create or replace a named policy; takes effect within a second",
      RunPolicyCreate)
      .Positional("FILE", &flags->file, "The policy in JSON; - for standard input")
      .Footer("Example: ballast policy create home home.json");
  add("policy show", "Print a named policy", RunPolicyShow)
      .Footer("Example: ballast policy show readonly");
  verbs.AddPlain("policy list", "List the named policies and who has them", RunPolicyList);
  add("policy delete", "Delete a named policy that nobody has", RunPolicyDelete)
      .Footer("Example: ballast policy delete home");
  for (const bool attach : {true, false}) {
    const std::string name = attach ? "policy attach" : "policy detach";
    verbs
        .Add(name,
             attach ? "Give named policies to a user or group"
                    : "Take named policies from a user or group",
             flags, std::bind_back(RunPolicyAttach, attach), CheckUserOrGroup<NamedPolicyFlags>)
        .Positionals("NAME", &flags->names, "Named policies")
        .NoEnvironment()
        .String("--user", &flags->user, "The user")
        .String("--group", &flags->group, "The group of users")
        .Footer(absl::StrCat("Example: ballast ", name, " readwrite --user alice"));
  }
}

}  // namespace

void AddIdentityChangeVerbs(client::Verbs& verbs) {
  const auto user = std::make_shared<ChangeFlags>();
  verbs.Add("user show", "Show a user", user, RunUserShow)
      .Positional("NAME", &user->target, "The user")
      .Footer("Example: ballast user show alice");
  AddChanges(verbs, "user", user, RunUserSet)
      .NoEnvironment()
      .String("--display-name", &user->name, "Shown in ACLs and listings")
      .Secret("--secret", &user->secret,
              "Of the access key whose id is NAME, which is created if missing")
      .String("--create-buckets", &user->create_buckets, "yes or no: may create and own buckets")
      .String("--manage-keys", &user->manage_keys, "yes or no: may manage access keys of their own")
      .String("--minio-rules", &user->minio_rules, "yes or no: requests are decided as MinIO does")
      .Footer("Example: ballast user set alice --manage-keys yes");
  const auto key = std::make_shared<ChangeFlags>();
  AddChanges(verbs, "key", key, RunKeySet)
      .NoEnvironment()
      .String("--name", &key->name, "A name for people")
      .String("--description", &key->description, "What the key is for")
      .String("--policy", &key->policy, "File with a policy that narrows the key; none removes it")
      .String("--expires", &key->expires,
              "A duration such as 12h or 90d, a date, an RFC 3339 time, or never")
      .Secret("--secret", &key->secret, "A new secret, which also ends the key's sessions")
      .Footer("Example: ballast key set GZ3KQ5XN7M2DPA4RWT6B --expires 90d");
  AddNamedPolicyVerbs(verbs);
  AddUserGroupVerbs(verbs);
}

}  // namespace ballast::s3
