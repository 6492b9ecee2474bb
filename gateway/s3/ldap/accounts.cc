// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/accounts.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/s3/auth/sessions.h"
#include "gateway/s3/ldap/dn.h"

namespace ballast::s3::ldap {
namespace {

absl::Status ChangedMeanwhile() {
  return ballast::MakeError(v1::REASON_GENERATION_MISMATCH, "the user was changed meanwhile");
}

absl::Status ConflictIfRaced(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsAlreadyExists(status) ? ChangedMeanwhile() : status;
}

absl::StatusOr<client::User> FindOrCreate(client::Users& users, const Person& person) {
  RETURN_IF_ERROR(NormalizeDn(person.dn).status());
  const std::string account = AccountOf(person.dn);
  absl::StatusOr<client::User> user = users.Find(account);
  if (absl::IsNotFound(user.status())) {
    const absl::Status created = users.Create(UserOf(person)).status();
    if (!absl::IsAlreadyExists(created)) RETURN_IF_ERROR(created);
    user = users.Find(account);
  }
  if (!user.ok() || IsDirectoryUser(*user)) return user;
  return absl::FailedPreconditionError(absl::StrCat("a local user has the name ", account));
}

}  // namespace

absl::StatusOr<client::User> Accounts::Update(const Person& person, absl::Time now) {
  RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<client::User> user = FindOrCreate(users_, person);
    if (!user.ok()) return ConflictIfRaced(user.status());
    // Only an administrator enables a DN again.
    if (IsSamePerson(*user, person) || user->disabled) return Follow(*user, person, now);
    LogWarning("ldap.user_replaced", {{"dn", user->subject}});
    RETURN_IF_ERROR(ConflictIfRaced(users_.Remove(user->name)));
    return ChangedMeanwhile();
  }));
  return users_.Find(AccountOf(person.dn));
}

absl::Status Accounts::Follow(const client::User& user, const std::optional<Person>& found,
                              absl::Time now) {
  const std::optional<client::User> planned = PlanAccount(user, found, now);
  if (planned == user) return absl::OkStatus();
  const absl::StatusOr<client::User> stored = users_.Find(user.name);
  if (!stored.ok()) return ConflictIfRaced(stored.status());
  if (stored->generation != user.generation) return ChangedMeanwhile();
  if (!planned.has_value()) {
    LogWarning("ldap.user_removed", {{"dn", user.subject}});
    return ConflictIfRaced(users_.Remove(user.name));
  }
  // First, so that a failure cannot leave sessions that return with the user.
  if (SuspendedSince(*planned) != 0) {
    LogWarning("ldap.user_suspended", {{"dn", user.subject}});
    RETURN_IF_ERROR(EndSessions(user.name));
  }
  const auto change = [&](client::User& current) {
    if (current.generation != user.generation) return absl::AlreadyExistsError("a newer record");
    current = *planned;
    return absl::OkStatus();
  };
  return ConflictIfRaced(users_.Change(user.name, change).status());
}

absl::StatusOr<std::vector<client::User>> Accounts::List() {
  ASSIGN_OR_RETURN(std::vector<client::User> users, users_.List());
  std::erase_if(users, [](const client::User& user) { return !IsDirectoryUser(user); });
  return users;
}

absl::StatusOr<client::AccessKey> Accounts::SessionKey(const std::string& account) {
  client::AccessKey wanted;
  wanted.id = absl::StrCat(kLdapSessionKeyPrefix, account.substr(account.find('$') + 1));
  wanted.user = account;
  wanted.name = "LDAP sessions";
  absl::StatusOr<client::AccessKey> key;
  RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
    key = keys_.Get(wanted.id);
    if (absl::IsNotFound(key.status())) key = keys_.Create(wanted);
    if (!key.ok()) return ConflictIfRaced(key.status());
    if (key->user != account)
      return absl::FailedPreconditionError(absl::StrCat("another user has the key ", wanted.id));
    if (!key->secret.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(ConflictIfRaced(keys_.Remove(wanted.id)));  // its sealing key is lost
    return ChangedMeanwhile();
  }));
  return key;
}

absl::Status Accounts::EndSessions(const std::string& account) {
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> keys, keys_.ListOf(account));
  for (const client::AccessKey& key : keys) {
    if (!IsLoginKey(key.id)) continue;
    const absl::Status removed = keys_.Remove(key.id);
    if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3::ldap
