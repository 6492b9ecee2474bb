// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/accounts.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/records/records.h"
#include "client/object/object_lister.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"

namespace ballast::s3::oidc {
namespace {

constexpr char kLoginKeyName[] = "console login";
constexpr size_t kLoginKeyPartBytes = 8;

}  // namespace

client::User UserOf(const std::string& provider, const Identity& identity) {
  client::User user;
  user.name = AccountOf(provider, identity.subject);
  // It gets no email address, which an ACL could name.
  user.display_name = DisplayNameOf(identity);
  user.manages_keys = true;
  user.minio_rules = true;
  user.policies = identity.policies;
  user.groups = identity.groups;
  user.provider = provider;
  user.subject = identity.subject;
  user.claims = identity.claims;
  return user;
}

uint64_t KeyExpiryOf(const client::User& user) {
  return std::max(user.login_unix_ms, user.created_unix_ms) +
         static_cast<uint64_t>(absl::ToInt64Milliseconds(kKeyLifetime));
}

absl::Status Accounts::ExtendKeys(const client::User& user, uint64_t previous_expiry) {
  if (KeyExpiryOf(user) == previous_expiry) return absl::OkStatus();
  const auto extend = [&](client::AccessKey& key) {
    if (key.expires_unix_ms == previous_expiry) key.expires_unix_ms = KeyExpiryOf(user);
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> keys, keys_.ListOf(user.name));
  absl::Status first;
  for (const client::AccessKey& key : keys) {
    if (key.expires_unix_ms == previous_expiry && !key.secret.empty())
      first.Update(client::IgnoreNotFound(keys_.Change(key.id, extend).status()));
  }
  return first;
}

absl::Status Accounts::Update(const std::string& provider, const Identity& identity,
                              std::optional<absl::Time> logged_in_at) {
  client::User wanted = UserOf(provider, identity);
  if (logged_in_at.has_value()) wanted.login_unix_ms = absl::ToUnixMillis(*logged_in_at);
  uint64_t previous_expiry = 0;
  const auto change = [&](client::User& user) {
    previous_expiry = KeyExpiryOf(user);
    if (user.provider != wanted.provider || user.subject != wanted.subject)
      return absl::AlreadyExistsError(absl::StrCat("a local user has the name ", user.name));
    user.policies = wanted.policies;
    user.groups = wanted.groups;
    user.login_unix_ms = std::max(user.login_unix_ms, wanted.login_unix_ms);
    if (!wanted.claims.empty()) {
      user.display_name = wanted.display_name;
      user.claims = wanted.claims;
    }
    return absl::OkStatus();
  };
  const absl::StatusOr<client::User> stored = users_.Change(wanted.name, change);
  if (stored.ok()) return ExtendKeys(*stored, previous_expiry);
  const absl::Status& changed = stored.status();
  if (!absl::IsNotFound(changed) || !logged_in_at.has_value())
    return client::IgnoreNotFound(changed);
  const absl::Status created = users_.Create(wanted).status();
  return absl::IsAlreadyExists(created) ? users_.Change(wanted.name, change).status() : created;
}

absl::StatusOr<std::vector<std::string>> Accounts::NamesAfter(const std::string& prefix) {
  client::ObjectLister lister = client_.Lister({.prefix = prefix});
  std::vector<std::string> names;
  do {
    ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
    for (const v1::ObjectInfo& object : page) names.push_back(object.key().substr(prefix.size()));
  } while (lister.MayHaveMore());
  return names;
}

absl::StatusOr<std::vector<std::string>> Accounts::UsersOf(const std::string& provider) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, users_.List());
  std::vector<std::string> names;
  for (const client::User& user : users) {
    if (user.provider == provider) names.push_back(user.name);
  }
  return names;
}

absl::Status Accounts::SetRole(const std::string& provider,
                               const std::vector<std::string>& policies) {
  const auto change = [&policies](client::User& user) {
    if (user.policies.empty()) return absl::OkStatus();  // the last login was refused
    user.policies = policies;
    absl::c_sort(user.policies);
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(const std::vector<std::string> names, UsersOf(provider));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(client::IgnoreNotFound(users_.Change(name, change).status()));
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> Accounts::RemoveAll(const std::string& provider) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, UsersOf(provider));
  for (const std::string& name : names)
    RETURN_IF_ERROR(client::IgnoreNotFound(users_.Remove(name)));
  return names.size();
}

// The id is kConsoleLoginKeyPrefix, EXPIRES_UNIX_MS "." USER_HASH "." RANDOM, so that a listing finds the keys
// to remove, oldest first, without reading any.
absl::StatusOr<client::AccessKey> Accounts::CreateLoginKey(const std::string& user, absl::Time now,
                                                           absl::Duration lifetime) {
  const std::string user_hash =
      absl::BytesToHexString(security::Sha256(user).substr(0, kLoginKeyPartBytes));
  ASSIGN_OR_RETURN(std::vector<std::string> names,
                   NamesAfter(absl::StrCat(kAccessKeysPrefix, kConsoleLoginKeyPrefix)));
  absl::c_reverse(names);
  size_t of_user = 1;
  for (const std::string& name : names) {
    const std::vector<absl::string_view> parts = absl::StrSplit(name, '.');
    int64_t expires_unix_ms = 0;
    if (parts.size() != 3 || !absl::SimpleAtoi(parts[0], &expires_unix_ms)) continue;
    if (expires_unix_ms <= absl::ToUnixMillis(now) ||
        (parts[1] == user_hash && ++of_user > kLoginKeysPerUserMax)) {
      RETURN_IF_ERROR(RemoveLoginKey(absl::StrCat(kConsoleLoginKeyPrefix, name)));
    }
  }
  client::AccessKey key;
  key.user = user;
  key.name = kLoginKeyName;
  key.expires_unix_ms = absl::ToUnixMillis(now + lifetime);
  key.id = absl::StrCat(kConsoleLoginKeyPrefix, key.expires_unix_ms, ".", user_hash, ".",
                        absl::BytesToHexString(security::RandomBytes(kLoginKeyPartBytes)));
  return keys_.Create(std::move(key));
}

absl::Status Accounts::RemoveLoginKey(const std::string& id) {
  const absl::StatusOr<client::AccessKey> key = keys_.Get(id);
  if (!key.ok()) return client::IgnoreNotFound(key.status());
  return key->name == kLoginKeyName ? client::IgnoreNotFound(keys_.Remove(id)) : absl::OkStatus();
}

}  // namespace ballast::s3::oidc
