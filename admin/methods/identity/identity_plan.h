// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "admin/methods/ldap/entries.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/named_policies.h"
#include "catalog/identity/users.h"
#include "protos/admin_identities.pb.h"
#include "s3/integrations/oidc/accounts.h"

// What an import of identities changes, and the rules that it shares with the methods for single ones. Pure.

namespace ballast::admin {

// After the user's latest login at an OpenID provider.
inline constexpr absl::Duration kProviderKeyLifetime = s3::oidc::kKeyLifetime;

// An empty text is none.
absl::Status CheckKeyPolicy(const std::string& text);
absl::Status KeyOfAnotherAccount(const std::string& id);
absl::Status SetByProvider(const client::User& user);
absl::Status StoreKeyDenied();

struct StoredIdentities {
  std::map<std::string, client::NamedPolicy> policies;
  std::map<std::string, client::UserGroup> groups;
  std::map<std::string, client::User> users;
  std::map<std::string, client::AccessKey> keys;
  std::map<std::string, client::RemovedUser> removed_users = {};
  MappingEntries mappings = {};
  bool lacks_mappings = false;  // their record, or a policy of one, cannot be read
};

// Whether exports and copies have it. They lack the users of OpenID providers, and the keys of logins.
bool IsTransferred(const client::User& user);
bool IsTransferred(const client::AccessKey& key, const StoredIdentities& stored);

struct IdentityPlan {
  // The entries that differ from the stored ones, to be written in this order. Primary keys are among `keys`, and
  // each new member of a group is among `users`.
  api::Identities changes;
  api::ImportIdentitiesResponse report;
};

// With `refreshes_ldap`, a directory user without an enabled key takes the entry's groups and state.
IdentityPlan PlanIdentities(const api::Identities& wanted, const StoredIdentities& stored,
                            Reach reach, bool refreshes_ldap = false);

// Each sets the fields that the entry has.
void ApplyEntry(const api::Identities::Group& entry, client::UserGroup& group);
void ApplyEntry(const api::Identities::User& entry, client::User& user);
void ApplyEntry(const api::Identities::Key& entry, client::AccessKey& key);

// What a new entry is applied to.
client::User NewUser(const api::Identities::User& entry);
client::AccessKey NewKey(const api::Identities::Key& entry);

// With every field, and the secret unless it could not be decrypted.
void DescribeKey(const client::AccessKey& key, api::Identities::Key& entry);
// Without the keys of the store's own account, unless `reach` includes them.
api::Identities DescribeIdentities(const StoredIdentities& stored, Reach reach);

}  // namespace ballast::admin
