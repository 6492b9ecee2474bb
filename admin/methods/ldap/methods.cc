// SPDX-License-Identifier: Apache-2.0

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "admin/methods/call.h"
#include "admin/methods/edited.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/methods/identity/named_policies.h"
#include "admin/views.h"
#include "catalog/identity/named_policies.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "protos/admin_ldap.pb.h"
#include "s3/auth/sessions.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/directory.h"
#include "s3/integrations/ldap/lookup.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::admin {

// The methods for the policies, keys and sessions of directory users.

namespace {

namespace ldap = s3::ldap;

constexpr int kNamedUsersMax = 100;
constexpr size_t kQuotedDnBytesMax = 512;

std::string QuotedDn(absl::string_view name) {
  return absl::StrCat("'", PrintableText(name.substr(0, kQuotedDnBytesMax)), "'");
}

absl::Status CheckUserCount(int count) {
  if (count <= kNamedUsersMax) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("name at most ", kNamedUsersMax, " users"));
}

// The searches of one call. It connects on demand. NOT_FOUND also if no directory is enabled.
class DirectorySearch {
 public:
  explicit DirectorySearch(Call& call) : call_(call) {}

  absl::StatusOr<ldap::Person> FindUser(const std::string& name) {
    RETURN_IF_ERROR(Connect());
    ASSIGN_OR_RETURN(std::optional<ldap::Person> person,
                     IsDn(name) ? lookup_->FindUserByDn(name) : lookup_->FindUser(name));
    if (person.has_value()) return *std::move(person);
    return absl::NotFoundError(
        absl::StrCat("the directory has no enabled user ", QuotedDn(name),
                     " below user_dn_search_base_dn that matches user_dn_search_filter"));
  }

  absl::StatusOr<ldap::Person> FindUserToStore(const std::string& name) {
    ASSIGN_OR_RETURN(ldap::Person person, FindUser(name));
    RETURN_IF_ERROR(ldap::CheckReplacement(call_.client, *lookup_, person));
    return person;
  }

  absl::StatusOr<std::string> FindDn(const std::string& name, bool group) {
    if (!group) {
      ASSIGN_OR_RETURN(const ldap::Person person, FindUser(name));
      return person.dn;
    }
    RETURN_IF_ERROR(Connect());
    ASSIGN_OR_RETURN(std::optional<std::string> dn, lookup_->FindGroup(name));
    if (dn.has_value()) return *std::move(dn);
    return absl::NotFoundError(
        absl::StrCat("the directory has no group ", QuotedDn(name), " below group_search_base_dn"));
  }

 private:
  absl::Status Connect() {
    if (lookup_ != nullptr) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto settings, ldap::Directory(call_.client).FindSettings());
    if (settings == nullptr) {
      return absl::NotFoundError(
          "no LDAP directory is enabled; see 'ballast integration add identity_ldap'");
    }
    ASSIGN_OR_RETURN(lookup_, ldap::Lookup::Open(*settings, &call_.cancel));
    return absl::OkStatus();
  }

  Call& call_;
  std::unique_ptr<ldap::Lookup> lookup_;
};

bool HasName(const client::User& user, const std::string& name) {
  if (IsDn(name)) return user.name == ldap::AccountOf(name);
  return user.name == name ||
         (!name.empty() && ldap::Fold(ldap::PersonOf(user).username) == ldap::Fold(name));
}

// The stored users with one of the names, or without names all, whom the caller may manage.
absl::StatusOr<std::vector<client::User>> FindAccounts(Call& call,
                                                       const std::vector<std::string>& names) {
  if (call.reach == Reach::kOwnKeys) {
    ASSIGN_OR_RETURN(const client::User own, client::Users(call.client).Find(call.account));
    if (ldap::IsDirectoryUser(own) &&
        absl::c_all_of(names, [&](const std::string& name) { return HasName(own, name); })) {
      return std::vector{own};
    }
    return absl::PermissionDeniedError(
        "without an admin: action, users manage only their own keys");
  }
  ASSIGN_OR_RETURN(std::vector<client::User> users, ldap::Accounts(call.client).List());
  std::erase_if(users, [&names](const client::User& user) {
    return !names.empty() &&
           absl::c_none_of(names, [&](const std::string& name) { return HasName(user, name); });
  });
  return users;
}

// What the store last knew of the one user with this name; otherwise `failure`.
absl::StatusOr<ldap::Person> RecallUser(Call& call, const std::string& name,
                                        const absl::Status& failure) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, FindAccounts(call, {name}));
  if (users.size() != 1) return failure;
  return ldap::PersonOf(users[0]);
}

absl::Status ApplyToMapping(const api::AttachLdapPoliciesRequest& request, const std::string& dn,
                            ldap::Mappings& mappings, api::AttachLdapPoliciesResponse& response) {
  ASSIGN_OR_RETURN(ldap::Mapping* const mapping,
                   ldap::MappingOf(request.has_group() ? mappings.groups : mappings.users, dn));
  RETURN_IF_ERROR(CheckEditedAttachment(request, mapping->policies));
  ApplyAttachment(request, mapping->policies, response);
  response.set_dn(mapping->dn);
  return absl::OkStatus();
}

// Revoking must work while the directory is down, and after the entry is gone.
absl::StatusOr<std::string> ResolveHolder(Call& call, const api::AttachLdapPoliciesRequest& request,
                                          ldap::Mappings mappings) {
  const std::string& name = request.has_group() ? request.group() : request.user();
  if (IsDn(name)) {
    api::AttachLdapPoliciesResponse effect;
    RETURN_IF_ERROR(ApplyToMapping(request, name, mappings, effect));
    if (request.skip_lookup() || effect.attached().empty()) return name;
  } else if (request.has_group() || request.skip_lookup() || name.empty()) {
    return absl::InvalidArgumentError(QuotedDn(name) +
                                      " is not a DN such as cn=staff,ou=groups,dc=example,dc=com");
  }
  absl::StatusOr<std::string> dn = DirectorySearch(call).FindDn(name, request.has_group());
  if (dn.ok() || !request.attach().empty()) return dn;
  if (const auto known = RecallUser(call, name, dn.status()); known.ok()) return known->dn;
  return absl::Status(dn.status().code(),
                      absl::StrCat(dn.status().message(), "; detach by the user's DN instead"));
}

absl::StatusOr<api::AttachLdapPoliciesResponse> AttachLdapPolicies(
    Call& call, const api::AttachLdapPoliciesRequest& request) {
  RETURN_IF_ERROR(CheckAttachment(request));
  for (const std::string& name : request.attach()) {
    if (!request.dry_run()) RETURN_IF_ERROR(client::NamedPolicies(call.client).Find(name).status());
  }
  ASSIGN_OR_RETURN(ldap::Mappings before, ldap::ReadMappings(call.client));
  ASSIGN_OR_RETURN(const std::string dn, ResolveHolder(call, request, before));
  api::AttachLdapPoliciesResponse response;
  const auto change = [&](ldap::Mappings& mappings) {
    return ApplyToMapping(request, dn, mappings, response);
  };
  RETURN_IF_ERROR(request.dry_run() ? change(before) : ldap::ChangeMappings(call.client, change));
  return response;
}

// Adds the memberships, and returns the names of the mappings that the request's DNs select.
absl::StatusOr<std::set<std::string>> SelectMappings(Call& call,
                                                     const api::ListLdapPoliciesRequest& request,
                                                     const MappingEntries& all,
                                                     api::ListLdapPoliciesResponse& response) {
  std::set<std::string> names;
  for (const std::string& dn : request.groups()) names.insert(MappingName(dn, /*group=*/true));
  DirectorySearch search(call);
  absl::Status outage;
  for (const std::string& name : request.users()) {
    names.insert(MappingName(name, /*group=*/false));
    absl::StatusOr<ldap::Person> person = outage.ok() ? search.FindUser(name) : outage;
    if (absl::IsUnavailable(person.status())) {
      outage = person.status();
      person = RecallUser(call, name, outage);
    }
    if (absl::IsNotFound(person.status())) continue;
    RETURN_IF_ERROR(person.status());
    names.insert(MappingName(person->dn, /*group=*/false));
    auto& membership = *response.add_memberships();
    ASSIGN_OR_RETURN(*membership.mutable_dn(), ldap::NormalizeDn(person->dn));
    for (const std::string& dn : person->groups) {
      const auto found = all.find(MappingName(dn, /*group=*/true));
      if (found == all.end()) continue;
      names.insert(found->first);
      membership.add_groups(found->second.dn());
    }
  }
  return names;
}

absl::StatusOr<api::ListLdapPoliciesResponse> ListLdapPolicies(
    Call& call, const api::ListLdapPoliciesRequest& request) {
  RETURN_IF_ERROR(CheckUserCount(request.users_size()));
  ASSIGN_OR_RETURN(const MappingEntries all, ReadMappingEntries(call.client));
  api::ListLdapPoliciesResponse response;
  ASSIGN_OR_RETURN(const auto selected, SelectMappings(call, request, all, response));
  const std::set<std::string> policies(request.policies().begin(), request.policies().end());
  const auto is_wanted = [&policies](const std::string& name) { return policies.contains(name); };
  const bool has_filter = !selected.empty() || !policies.empty();
  for (const bool group : {false, true}) {
    for (const auto& [name, entry] : all) {
      const bool matches =
          selected.contains(name) || absl::c_any_of(entry.policies().names(), is_wanted);
      if (entry.group() != group || (has_filter && !matches)) continue;
      api::LdapMapping& mapping = *response.add_mappings();
      mapping.set_dn(entry.dn());
      mapping.set_group(group);
      *mapping.mutable_policies() = entry.policies().names();
    }
  }
  return response;
}

absl::StatusOr<std::string> PrepareAccount(Call& call, const std::string& name) {
  if (call.reach == Reach::kOwnKeys) {
    RETURN_IF_ERROR(FindAccounts(call, {name}).status());
    return call.account;
  }
  ASSIGN_OR_RETURN(const ldap::Person person, DirectorySearch(call).FindUserToStore(name));
  ASSIGN_OR_RETURN(const MappingEntries mappings, ReadMappingEntries(call.client));
  if (absl::c_none_of(MappingNamesOf(DescribeLdapUser(ldap::UserOf(person))),
                      [&](const std::string& mapping) { return mappings.contains(mapping); })) {
    return absl::FailedPreconditionError(
        absl::StrCat("no policy is attached to ", QuotedDn(person.dn),
                     " or to a group of that user; see 'ballast ldap attach'"));
  }
  ASSIGN_OR_RETURN(const client::User user,
                   ldap::Accounts(call.client).Update(person, RealClock().WallNow()));
  return user.name;
}

absl::StatusOr<api::AccessKey> CreateLdapKey(Call& call, const api::CreateLdapKeyRequest& request) {
  if (request.user().empty() || request.key().has_user())
    return absl::InvalidArgumentError("name the directory user in 'user', and not in 'key'");
  api::CreateKeyRequest wanted = request.key();
  ASSIGN_OR_RETURN(*wanted.mutable_user(), PrepareAccount(call, request.user()));
  return CallHere<api::AccessKey>(call, wanted);
}

absl::StatusOr<api::ListLdapKeysResponse> ListLdapKeys(Call& call,
                                                       const api::ListLdapKeysRequest& request) {
  RETURN_IF_ERROR(CheckUserCount(request.users_size()));
  const std::vector<std::string> names(request.users().begin(), request.users().end());
  ASSIGN_OR_RETURN(std::vector<client::User> users, FindAccounts(call, names));
  api::ListLdapKeysResponse response;
  if (users.empty()) return response;
  absl::c_sort(users, [](const auto& a, const auto& b) { return a.subject < b.subject; });
  std::map<std::string, api::ListLdapKeysResponse::Account*> accounts;
  for (const client::User& user : users) {
    auto& account = *(accounts[user.name] = response.add_accounts());
    account.set_dn(user.subject);
    account.set_username(ldap::PersonOf(user).username);
    account.set_user(user.name);
    account.set_disabled(user.disabled);
    account.set_suspended(ldap::SuspendedSince(user) != 0);
  }
  client::AccessKeys store(call.client);
  ASSIGN_OR_RETURN(const auto keys, users.size() == 1 ? store.ListOf(users[0].name) : store.List());
  for (const client::AccessKey& key : keys) {
    if (accounts.contains(key.user) && !s3::IsLoginKey(key.id))
      *accounts[key.user]->add_keys() = KeyMessage(key, /*with_secret=*/false);
  }
  return response;
}

absl::StatusOr<api::EndLdapSessionsResponse> EndLdapSessions(
    Call& call, const api::EndLdapSessionsRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, FindAccounts(call, {request.user()}));
  if (users.empty())
    return absl::NotFoundError("no directory user has logged in as " + QuotedDn(request.user()));
  for (const client::User& user : users)
    RETURN_IF_ERROR(ldap::Accounts(call.client).EndSessions(user.name));
  return api::EndLdapSessionsResponse();
}

}  // namespace

void AddLdapMethods(Handlers& handlers) {
  handlers.Add(AttachLdapPolicies, ListLdapPolicies, CreateLdapKey, ListLdapKeys, EndLdapSessions);
}

}  // namespace ballast::admin
