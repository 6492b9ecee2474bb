// SPDX-License-Identifier: Apache-2.0
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/s3/identity/identity_text.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_openid.pb.h"
#include "s3/integrations/oidc/provider.h"

namespace ballast::s3 {
namespace {

// `ballast ldap`.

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
  auto table = client::Table::Of({"kind", "DN", "policies"});
  for (const api::LdapMapping& mapping : response.mappings())
    table.Row({mapping.group() ? "group" : "user", mapping.dn(), NamesText(mapping.policies())});
  return PrintEither(command, response, table.ToString());
}

absl::Status RunLdapKeys(client::Command& command, const LdapFlags& flags) {
  api::ListLdapKeysRequest request;
  if (flags.user.has_value()) request.add_users(*flags.user);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListLdapKeysResponse>(request));
  auto table = client::Table::Of({"login", "DN", "user", "state", "access keys"});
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
  return command.CallAndPrint(RequestFor<api::EndLdapSessionsRequest>(flags.name));
}

FlagSet& AddLdapHolderFlags(FlagSet& verb, LdapFlags& flags) {
  return verb.NoEnvironment()
      .String("--user", &flags.user, kLdapUserHelp)
      .String("--group", &flags.group, "A group's DN");
}

struct OpenIdFlags {
  api::PutOpenIdProviderRequest request;
  client::FlagText jwks_file;
  client::FlagText ca_file;
  client::FlagText secret_file;
  client::FlagText scopes;
  client::FlagText role_policies;
  std::vector<std::string> conditions;
  bool any_subject = false;
  bool claim_userinfo = false;
  bool replace = false;
};

absl::Status ReadOpenIdFile(absl::string_view flag, const client::FlagText& path,
                            std::string& text) {
  if (!path.has_value()) return absl::OkStatus();
  const absl::StatusOr<std::string> read = cli::ReadTextFile(*path);
  if (!read.ok()) return client::Annotate(read.status(), absl::StrCat(flag, ": "));
  // An error in JSON names its line.
  text = std::string(flag == "--jwks-file" ? absl::StripTrailingAsciiWhitespace(*read)
                                           : absl::StripAsciiWhitespace(*read));
  return text.empty() ? absl::InvalidArgumentError(absl::StrCat(flag, ": the file is empty"))
                      : absl::OkStatus();
}

absl::Status CheckOpenIdFlags(const OpenIdFlags& flags) {
  for (const std::string& condition : flags.conditions) {
    const size_t equals = condition.find('=');
    if (equals == 0 || equals == std::string::npos || equals + 1 == condition.size())
      return client::Misuse("--require must be CLAIM=PATTERN");
  }
  return flags.role_policies.has_value() && oidc::SplitList(*flags.role_policies, ",").empty()
             ? client::Misuse("--role-policy must name a policy")
             : absl::OkStatus();
}

absl::Status RunOpenIdAdd(client::Command& command, const OpenIdFlags& flags) {
  api::PutOpenIdProviderRequest request = flags.request;
  RETURN_IF_ERROR(ReadOpenIdFile("--jwks-file", flags.jwks_file, *request.mutable_jwks()));
  RETURN_IF_ERROR(ReadOpenIdFile("--ca-file", flags.ca_file, *request.mutable_authorities()));
  RETURN_IF_ERROR(
      ReadOpenIdFile("--client-secret-file", flags.secret_file, *request.mutable_client_secret()));
  for (const std::string& scope : oidc::SplitList(flags.scopes.value_or(""), ", "))
    request.add_scopes(scope);
  for (const std::string& policy : oidc::SplitList(flags.role_policies.value_or(""), ","))
    request.add_role_policies(policy);
  for (const std::string& text : flags.conditions) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('=', 1));
    api::OpenIdCondition& condition = *request.add_conditions();
    condition.set_claim(parts.first);
    condition.add_patterns(parts.second);
  }
  request.set_any_subject(flags.any_subject);
  request.set_claim_userinfo(flags.claim_userinfo);
  request.set_replace(flags.replace);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::OpenIdProvider>(request));
  return PrintEither(command, response, response.role_arn() + "\n");
}

std::string DescribeOpenIdProvider(const api::OpenIdProvider& provider) {
  std::string text =
      absl::StrCat(provider.name(), provider.from_variables() ? " (from variables)" : "", "\n");
  const auto line = [&text](absl::string_view label, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&text, "  ", label, value, "\n");
  };
  line("role       ", provider.role_arn());
  line("discovery  ", provider.config_url());
  line("issuer     ", provider.issuer());
  line("client id  ", provider.client_id());
  line("policies   ", !provider.policy_claim().empty()
                          ? "from the claim " + provider.policy_claim()
                          : absl::StrJoin(provider.role_policies(), ", "));
  for (const std::string& rule : provider.service_accounts()) line("pods       ", rule);
  line("groups     ",
       provider.groups_claim().empty() ? "" : "from the claim " + provider.groups_claim());
  for (const api::OpenIdCondition& condition : provider.conditions()) {
    line("requires   ",
         absl::StrCat(condition.claim(), " = ", absl::StrJoin(condition.patterns(), " or ")));
  }
  line("console    ", provider.redirect_uri().empty() ? "no login" : provider.redirect_uri());
  return text;
}

absl::Status RunOpenIdList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListOpenIdProvidersResponse>(
                                            api::ListOpenIdProvidersRequest()));
  command.failed = !response.warnings().empty();
  std::string text = response.providers().empty() && !command.failed
                         ? "no OpenID providers; see 'ballast openid add --help'\n"
                         : "";
  for (const api::OpenIdProvider& provider : response.providers())
    text += DescribeOpenIdProvider(provider);
  return PrintEither(command, response, text);
}

absl::Status RunOpenIdRemove(client::Command& command, const OpenIdFlags& flags) {
  const std::string& name = flags.request.name();
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveOpenIdProviderResponse>(
                                            RequestFor<api::RemoveOpenIdProviderRequest>(name)));
  return PrintEither(command, response,
                     absl::StrCat("removed OpenID provider ", name, " and its ",
                                  response.removed_users(), " user(s)\n"));
}

void AddOpenIdVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<OpenIdFlags>();
  api::PutOpenIdProviderRequest& request = flags->request;
  verbs.Add("openid", "Add, list and remove OpenID Connect providers");
  auto& add = verbs.Add("openid add",
                        "Add a provider for the console's login and for STS, and print its role",
                        flags, RunOpenIdAdd, CheckOpenIdFlags);
  add.Positional("NAME", request.mutable_name(), "1 to 64 letters, digits, hyphens and underscores")
      .NoEnvironment()
      .String("--config-url", request.mutable_config_url(),
              "URL of the provider's discovery document")
      .String("--issuer", request.mutable_issuer(),
              "The tokens' issuer, with --jwks-file, or if the discovery document names another")
      .String("--jwks-file", &flags->jwks_file, "File with the issuer's public keys")
      .String("--ca-file", &flags->ca_file, "PEM certificates to trust besides the system's")
      .String("--client-id", request.mutable_client_id(),
              "The store's client id, which is the tokens' audience")
      .String("--client-secret-file", &flags->secret_file, "File with the client secret")
      .String("--redirect-uri", request.mutable_redirect_uri(),
              "The console's URL followed by /oauth_callback; turns on its login")
      .String("--display-name", request.mutable_display_name(),
              "The provider's name on the login page")
      .String("--scopes", &flags->scopes,
              "Scopes of a login, separated by commas (default: openid,profile,email)")
      .String("--policy-claim", request.mutable_policy_claim(),
              "The claim that names policies (default: policy)")
      .String("--groups-claim", request.mutable_groups_claim(), "A claim that names groups")
      .String("--role-policy", &flags->role_policies,
              "Policies for every accepted token instead of a claim, separated by commas")
      .Texts("--require", &flags->conditions,
             "CLAIM=PATTERN that a token must match, with * and ?; repeat a claim for alternatives")
      .Bool("--any-subject", &flags->any_subject, "Allow --role-policy without --require")
      .Bool("--claim-userinfo", &flags->claim_userinfo,
            "Also take claims from the userinfo endpoint")
      .Bool("--replace", &flags->replace, "Replace a provider of this name, and keep its users")
      .Footer(
          "Example: ballast openid add sso --client-id ballast --config-url "
          "https://id.example.com/.well-known/openid-configuration");
  verbs.AddPlain("openid list", "List the providers, without secrets", RunOpenIdList);
  verbs
      .Add("openid remove", "Remove a provider with its sessions, users and their keys", flags,
           RunOpenIdRemove)
      .Positional("NAME", request.mutable_name(), "Its name")
      .Footer("Example: ballast openid remove sso");
}

}  // namespace

void AddLdapVerbs(client::Verbs& verbs) {
  AddOpenIdVerbs(verbs);
  const auto flags = std::make_shared<LdapFlags>();
  verbs.Add("ldap", "Manage the policies and access keys of LDAP users and groups");
  const auto change = [&](const std::string& name, const char* help, bool attach) -> FlagSet& {
    FlagSet& verb = verbs.Add(name, help, flags, std::bind_back(RunLdapAttach, attach),
                              CheckUserOrGroup<LdapFlags>);
    verb.Positionals("POLICY", &flags->policies, "Named policies")
        .Footer("Example: ballast " + name + " readwrite --group cn=staff,dc=example,dc=com");
    return AddLdapHolderFlags(verb, *flags);
  };
  change("ldap attach", "Attach named policies to a directory user or group", true)
      .Bool("--skip-lookup", &flags->skip_lookup, "Accept the DN without asking the directory");
  change("ldap detach", "Detach named policies; a DN need not exist any more", false);
  AddLdapHolderFlags(verbs.Add("ldap policies", "List the users and groups that have policies",
                               flags, RunLdapPolicies),
                     *flags)
      .Texts("--policy", &flags->policies, "A named policy; may be repeated")
      .Footer("Example: ballast ldap policies --user alice");
  client::AddCreateKeyVerb(verbs, /*for_ldap=*/true);
  verbs.Add("ldap keys", "List the known directory users and their access keys", flags, RunLdapKeys)
      .String("--user", &flags->user, kLdapUserHelp)
      .Environment("")
      .Footer("Example: ballast ldap keys");
  verbs.Add("ldap logout", "End a user's STS sessions and console logins", flags, RunLdapLogout)
      .Positional("USER", &flags->name, kLdapUserHelp)
      .Footer("Example: ballast ldap logout alice");
}

}  // namespace ballast::s3
