// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "protos/admin_ldap.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/detached.h"
#include "tools/ballast/s3/identity_text.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

// `ballast ldap`.

namespace ballast::s3 {
namespace {

constexpr char kLdapUserHelp[] = "A user's DN or login name";

struct LdapFlags {
  std::vector<std::string> policies;
  client::FlagText user;
  client::FlagText group;
  std::string name;
  bool skip_lookup = false;
};

absl::Status RunLdapAttach(client::Command& command, const LdapFlags& flags, bool attach) {
  api::AttachLdapPoliciesRequest request;
  flags.user.has_value() ? request.set_user(*flags.user)
                         : request.set_group(flags.group.value_or(""));
  (attach ? request.mutable_attach() : request.mutable_detach())
      ->Add(flags.policies.begin(), flags.policies.end());
  request.set_skip_lookup(flags.skip_lookup);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::AttachLdapPoliciesResponse>(request));
  RETURN_IF_ERROR(CheckDetached(request.detach(), response.detached()));
  return PrintEither(
      command, response,
      absl::StrCat("policies of ", response.dn(), ": ", NamesText(response.policies()), "\n"));
}

absl::Status RunLdapPolicies(client::Command& command, const LdapFlags& flags) {
  api::ListLdapPoliciesRequest request;
  if (flags.user.has_value()) request.add_users(*flags.user);
  if (flags.group.has_value()) request.add_groups(*flags.group);
  request.mutable_policies()->Add(flags.policies.begin(), flags.policies.end());
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListLdapPoliciesResponse>(request));
  if (flags.user.has_value() && response.memberships().empty())
    client::Note("no enabled directory has this user");
  client::Table table(std::vector(3, client::Table::Align::kLeft));
  table.Row({"kind", "DN", "policies"});
  for (const api::LdapMapping& mapping : response.mappings())
    table.Row({mapping.group() ? "group" : "user", mapping.dn(), NamesText(mapping.policies())});
  return PrintEither(command, response, table.ToString());
}

absl::Status RunLdapKeys(client::Command& command, const LdapFlags& flags) {
  api::ListLdapKeysRequest request;
  if (flags.user.has_value()) request.add_users(*flags.user);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListLdapKeysResponse>(request));
  client::Table table(std::vector(5, client::Table::Align::kLeft));
  table.Row({"login", "DN", "user", "state", "access keys"});
  for (const auto& account : response.accounts()) {
    std::vector<std::string> ids;
    for (const api::AccessKey& key : account.keys())
      ids.push_back(key.id() + (key.disabled() ? " (disabled)" : ""));
    const char* const state = account.suspended() ? "suspended" : "enabled";
    table.Row({account.username(), account.dn(), account.user(),
               account.disabled() ? "disabled" : state, NamesText(ids)});
  }
  return PrintEither(command, response, table.ToString());
}

absl::Status RunLdapLogout(client::Command& command, const LdapFlags& flags) {
  api::EndLdapSessionsRequest request;
  request.set_user(flags.name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::EndLdapSessionsResponse>(request));
  return PrintEither(command, response, "");
}

FlagSet& AddLdapHolderFlags(FlagSet& verb, LdapFlags& flags) {
  return verb.String("--user", &flags.user, kLdapUserHelp)
      .Environment("")
      .String("--group", &flags.group, "A group's DN")
      .Environment("");
}

}  // namespace

void AddLdapVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<LdapFlags>();
  verbs.Add("ldap", "Manage the policies and access keys of LDAP users and groups");
  const auto change = [&](const std::string& name, const char* help, bool attach) -> FlagSet& {
    FlagSet& verb = verbs.Add(
        name, help,
        [flags, attach](client::Command& command) {
          return RunLdapAttach(command, *flags, attach);
        },
        [flags](const std::set<std::string>&) {
          return flags->user.has_value() == flags->group.has_value()
                     ? client::Misuse("give either --user or --group")
                     : absl::OkStatus();
        });
    verb.Positionals("POLICY", &flags->policies, "Named policies")
        .Footer("Example: ballast " + name + " readwrite --group cn=staff,dc=example,dc=com");
    return AddLdapHolderFlags(verb, *flags);
  };
  change("ldap attach", "Attach named policies to a directory user or group", true)
      .Bool("--skip-lookup", &flags->skip_lookup, "Accept the DN without asking the directory")
      .Environment("");
  change("ldap detach", "Detach named policies; a DN need not exist any more", false);
  const auto add = [&](const char* name, const char* help, auto run) -> FlagSet& {
    return verbs.Add(name, help,
                     [flags, run](client::Command& command) { return run(command, *flags); });
  };
  AddLdapHolderFlags(
      add("ldap policies", "List the users and groups that have policies", RunLdapPolicies), *flags)
      .Texts("--policy", &flags->policies, "A named policy; may be repeated")
      .Environment("")
      .Footer("Example: ballast ldap policies --user alice");
  client::AddCreateKeyVerb(verbs, /*for_ldap=*/true);
  add("ldap keys", "List the known directory users and their access keys", RunLdapKeys)
      .String("--user", &flags->user, kLdapUserHelp)
      .Environment("")
      .Footer("Example: ballast ldap keys");
  add("ldap logout", "End a user's STS sessions and console logins", RunLdapLogout)
      .Positional("USER", &flags->name, kLdapUserHelp)
      .Footer("Example: ballast ldap logout alice");
}

}  // namespace ballast::s3
