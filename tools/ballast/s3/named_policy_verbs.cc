// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "protos/admin_identities.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/policy_file.h"
#include "tools/ballast/s3/detached.h"
#include "tools/ballast/s3/identity_text.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

// The subcommands of `ballast policy` for named policies.

namespace ballast::s3 {
namespace {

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
  ASSIGN_OR_RETURN(const auto policy, command.Call<api::NamedPolicy>(request));
  return PrintEither(command, policy, "");
}

absl::Status RunPolicyShow(client::Command& command, const NamedPolicyFlags& flags) {
  api::GetNamedPolicyRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto policy, command.Call<api::NamedPolicy>(request));
  return PrintEither(command, policy, absl::StrCat(absl::StripSuffix(policy.policy(), "\n"), "\n"));
}

absl::Status RunPolicyList(client::Command& command) {
  api::ListNamedPoliciesRequest request;
  request.set_with_holders(true);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListNamedPoliciesResponse>(request));
  client::Table table(std::vector(4, client::Table::Align::kLeft));
  table.Row({"policy", "built in", "groups", "users"});
  for (const api::NamedPolicy& policy : response.policies()) {
    table.Row({policy.name(), policy.built_in() ? "yes" : "no", NamesText(policy.groups()),
               NamesText(policy.users())});
  }
  return PrintEither(command, response, table.ToString());
}

absl::Status RunPolicyDelete(client::Command& command, const NamedPolicyFlags& flags) {
  api::RemoveNamedPolicyRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveNamedPolicyResponse>(request));
  return PrintEither(command, response, "");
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

}  // namespace

void AddNamedPolicyVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<NamedPolicyFlags>();
  const auto add = [&](const std::string& name, const std::string& help, auto run) -> FlagSet& {
    return verbs
        .Add(name, help, [flags, run](client::Command& command) { return run(command, *flags); })
        .Positional("NAME", &flags->name, "The named policy");
  };
  add("policy create", "Create or replace a named policy; takes effect within a second",
      RunPolicyCreate)
      .Positional("FILE", &flags->file, "The policy in JSON; - for standard input")
      .Footer("Example: ballast policy create home home.json");
  add("policy show", "Print a named policy", RunPolicyShow)
      .Footer("Example: ballast policy show readonly");
  verbs.Add("policy list", "List the named policies and who has them", RunPolicyList)
      .Footer("Example: ballast policy list");
  add("policy delete", "Delete a named policy that nobody has", RunPolicyDelete)
      .Footer("Example: ballast policy delete home");
  for (const bool attach : {true, false}) {
    const std::string name = attach ? "policy attach" : "policy detach";
    verbs
        .Add(
            name,
            attach ? "Give named policies to a user or group"
                   : "Take named policies from a user or group",
            [flags, attach](client::Command& command) {
              return RunPolicyAttach(command, *flags, attach);
            },
            [flags](const std::set<std::string>&) {
              return flags->user.has_value() == flags->group.has_value()
                         ? client::Misuse("give either --user or --group")
                         : absl::OkStatus();
            })
        .Positionals("NAME", &flags->names, "Named policies")
        .String("--user", &flags->user, "The user")
        .Environment("")
        .String("--group", &flags->group, "The group of users")
        .Environment("")
        .Footer(absl::StrCat("Example: ballast ", name, " readwrite --user alice"));
  }
}

}  // namespace ballast::s3
