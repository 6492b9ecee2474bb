// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/accounts.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "s3/auth/sessions.h"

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

nlohmann::json EncodeTable(const MappingTable& table) {
  nlohmann::json encoded = nlohmann::json::object();
  for (const auto& entry : table) {
    std::vector<std::string> policies = entry.second.policies;
    client::NormalizeNames(policies);
    if (!policies.empty()) encoded[entry.second.dn] = policies;
  }
  return encoded;
}

MappingTable DecodeTable(const nlohmann::json& encoded) {
  MappingTable table;
  for (auto& [dn, policies] : encoded.get<std::map<std::string, std::vector<std::string>>>())
    table[DnKey(dn)] = {dn, std::move(policies)};
  return table;
}

absl::StatusOr<Mappings> ReadMappingsRecord(client::Client& client, uint64_t& generation) {
  const auto record = client::Records(client).Read(kMappingsKey);
  if (absl::IsNotFound(record.status())) return Mappings();
  RETURN_IF_ERROR(record.status());
  generation = record->generation;
  return DecodeMappings(record->text);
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
    RETURN_IF_ERROR(client::IgnoreNotFound(keys_.Remove(key.id)));
  }
  return absl::OkStatus();
}

absl::StatusOr<Mapping*> MappingOf(MappingTable& table, absl::string_view dn) {
  ASSIGN_OR_RETURN(std::string normalized, NormalizeDn(dn));
  return &table.try_emplace(DnKey(dn), Mapping{std::move(normalized), {}}).first->second;
}

std::string EncodeMappings(const Mappings& mappings) {
  const nlohmann::json record = {{"users", EncodeTable(mappings.users)},
                                 {"groups", EncodeTable(mappings.groups)}};
  return client::RecordText(record);
}

absl::StatusOr<Mappings> DecodeMappings(absl::string_view text) {
  try {
    const nlohmann::json record = nlohmann::json::parse(text);
    return Mappings{DecodeTable(record.at("users")), DecodeTable(record.at("groups"))};
  } catch (const nlohmann::json::exception&) {
    return absl::DataLossError("the record of the policies of LDAP users and groups is damaged");
  }
}

absl::StatusOr<Mappings> ReadMappings(client::Client& client) {
  uint64_t generation = 0;
  return ReadMappingsRecord(client, generation);
}

absl::Status ChangeMappings(client::Client& client,
                            absl::FunctionRef<absl::Status(Mappings&)> change) {
  return client::RepeatOnConflict([&]() -> absl::Status {
    uint64_t generation = 0;
    ASSIGN_OR_RETURN(Mappings mappings, ReadMappingsRecord(client, generation));
    const std::string before = EncodeMappings(mappings);
    RETURN_IF_ERROR(change(mappings));
    const std::string after = EncodeMappings(mappings);
    if (after == before) return absl::OkStatus();
    return client::Records(client).Store(kMappingsKey, after, generation).status();
  });
}

Member::Member(const client::User& stored) {
  Person person = PersonOf(stored);
  user_ = std::make_shared<const iam::DirectoryUser>(
      iam::DirectoryUser{stored.subject, std::move(person.username), std::move(person.groups)});
}

std::shared_ptr<const Member::Policies> Member::PoliciesUnder(
    const std::shared_ptr<const Mappings>& mappings) {
  const absl::MutexLock lock(&mu_);
  if (mappings_.lock() == mappings) return policies_;
  Policies policies;
  const auto add = [&](const MappingTable& table, const std::string& dn, const std::string& group) {
    const auto found = table.find(DnKey(dn));
    if (found == table.end()) return;
    for (const std::string& name : found->second.policies) policies.emplace(name, group);
  };
  add(mappings->users, user_->dn, "");
  for (const std::string& group : user_->groups) add(mappings->groups, group, group);
  mappings_ = mappings;
  policies_ = std::make_shared<const Policies>(std::move(policies));
  return policies_;
}

}  // namespace ballast::s3::ldap
