// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/users.h"

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/identity/access_keys.h"
#include "catalog/records/decoded_records.h"
#include "catalog/records/envelope.h"
#include "catalog/records/parallel_calls.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr size_t kUserNameBytesMax = 128;
constexpr size_t kUserTextBytesMax = 256;
constexpr size_t kLdapAccountBytes = 37;

Records UserRecords(Client& client) { return {client, kUserDirectory}; }

absl::Status NoSuchUser(absl::string_view name) {
  return absl::NotFoundError(absl::StrCat("no such user: '", name, "'"));
}

absl::Status UserExists(absl::string_view name) {
  return absl::AlreadyExistsError(absl::StrCat("user '", name, "' already exists"));
}

nlohmann::json BasicFields(const User& user) {
  return {{"display_name", user.display_name},
          {"email", user.email},
          {"creates_buckets", user.creates_buckets},
          {"policy", user.policy},
          {"created_unix_ms", user.created_unix_ms}};
}

nlohmann::json AccessFields(const User& user) {
  return {{"disabled", user.disabled},           {"minio_rules", user.minio_rules},
          {"policies", user.policies},           {"groups", user.groups},
          {"provider", user.provider},           {"subject", user.subject},
          {"login_unix_ms", user.login_unix_ms}, {"claims", user.claims}};
}

nlohmann::json UserRecord(const User& user) {
  nlohmann::json record = BasicFields(user);
  if (user.manages_keys) record["manages_keys"] = true;
  if (user.incarnation != 0) record["incarnation"] = user.incarnation;
  if (user.limits.any()) {
    record["requests_per_second"] = user.limits.requests_per_second;
    record["bytes_per_second"] = user.limits.bytes_per_second;
  }
  const nlohmann::json access = AccessFields(user);
  if (access == AccessFields({})) return record;
  record.update(access);
  return {{"extended", record}};
}

absl::StatusOr<User> DecodeUser(const std::string& name, const Records::Record& stored) {
  const auto outer = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
  const bool extended = IsWrapped(outer);
  const nlohmann::json& record = FieldsOf(outer);
  const auto damaged = [&name] {
    return absl::DataLossError(absl::StrCat("the record of user '", name, "' is damaged"));
  };
  static const auto* const kBasic = new nlohmann::json(BasicFields({}));
  static const auto* const kAccess = new nlohmann::json(AccessFields({}));
  if (!HasShapeOf(record, *kBasic) || (extended && !HasShapeOf(record, *kAccess))) return damaged();
  User user{name,
            record["display_name"],
            record["email"],
            record["creates_buckets"],
            record["policy"],
            record["created_unix_ms"],
            stored.generation};
  user.manages_keys = record.value("manages_keys", nlohmann::json()) == true;
  const auto incarnation = record.value("incarnation", nlohmann::json(0U));
  if (!incarnation.is_number_unsigned()) return damaged();
  user.incarnation = incarnation;
  const auto requests = record.value("requests_per_second", nlohmann::json(0U));
  const auto bytes = record.value("bytes_per_second", nlohmann::json(0U));
  if (!requests.is_number_unsigned() || !bytes.is_number_unsigned()) return damaged();
  user.limits = {requests.get<uint64_t>(), bytes.get<uint64_t>()};
  if (!extended) return user;
  user.disabled = record["disabled"];
  user.minio_rules = record["minio_rules"];
  user.policies = record["policies"];
  user.groups = record["groups"];
  user.provider = record["provider"];
  user.subject = record["subject"];
  user.login_unix_ms = record["login_unix_ms"];
  for (const auto& claim : record["claims"].items()) {
    if (!HasShapeOf(record["claims"], {{claim.key(), nlohmann::json::array()}})) return damaged();
    user.claims[claim.key()] = claim.value();
  }
  return user;
}

absl::Status RecordRemoval(Client& client, const std::string& name) {
  const absl::StatusOr<User> user = Users(client).Find(name);
  if (absl::IsNotFound(user.status()) || (user.ok() && !user->provider.empty()))
    return absl::OkStatus();
  RemovedUsers removed(client);
  const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  if (user.ok()) return removed.Add(name, {user->incarnation, now_unix_ms});
  // A user whose record cannot be read must be removable too.
  ASSIGN_OR_RETURN(const uint32_t incarnation, removed.NextIncarnation(name));
  return removed.Add(name, {incarnation, now_unix_ms});
}

absl::Status EndSessionsOfKeys(Client& client, const std::string& user) {
  AccessKeys keys(client);
  ASSIGN_OR_RETURN(const std::vector<AccessKey> all, keys.ListOf(user));
  const auto advance = [](AccessKey& key) {
    ++key.created_unix_ms;
    return absl::OkStatus();
  };
  for (const AccessKey& key : all) {
    if (key.secret.empty()) continue;  // it cannot be read, so it verifies no session
    RETURN_IF_ERROR(IgnoreNotFound(keys.Change(key.id, advance).status()));
  }
  return absl::OkStatus();
}

constexpr absl::string_view kRemovedUserDirectory = "s3/removed_users";

nlohmann::json EncodeRemovedUser(const RemovedUser& user) {
  return {{"incarnation", user.incarnation}, {"removed_unix_ms", user.removed_unix_ms}};
}

std::optional<RemovedUser> DecodeRemovedUser(const std::string& text) {
  const auto record = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!HasShapeOf(record, EncodeRemovedUser({}))) return std::nullopt;
  return RemovedUser{record["incarnation"], record["removed_unix_ms"]};
}

constexpr size_t kGroupNameBytesMax = 128;

Records GroupRecords(Client& client) { return {client, kUserGroupDirectory}; }

absl::Status NoSuchGroup(absl::string_view name) {
  return absl::NotFoundError(absl::StrCat("no such group: '", name, "'"));
}

nlohmann::json GroupRecord(const UserGroup& group) {
  return {{"disabled", group.disabled},
          {"policies", group.policies},
          {"created_unix_ms", group.created_unix_ms}};
}

absl::StatusOr<UserGroup> DecodeGroup(absl::string_view name, const Records::Record& stored) {
  const auto record = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
  if (!HasShapeOf(record, GroupRecord({})))
    return absl::DataLossError(absl::StrCat("the record of group '", name, "' is damaged"));
  return UserGroup{std::string(name), record["disabled"], record["policies"],
                   record["created_unix_ms"], stored.generation};
}

}  // namespace

bool IsUserRecord(const std::string& text) { return DecodeUser("", {text}).ok(); }

bool IsUserName(absl::string_view name) {
  return !name.empty() && name.size() <= kUserNameBytesMax && absl::ascii_isalnum(name[0]) &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return absl::ascii_isalnum(c) || absl::StrContains("-_.@+$", c);
         });
}

bool CanBeUser(absl::string_view name) { return IsUserName(name) || IsAdoptedName(name); }

absl::Status ValidateUser(const User& user) {
  if (user.minio_rules && !CanBeUser(user.name)) {
    return InvalidArgument(absl::StrCat("a user name must have ", kAdoptedNameRule));
  }
  if (!user.minio_rules && !IsUserName(user.name)) {
    return InvalidArgument(
        "a user name must be 1 to 128 letters and digits; -_.@+$ are allowed after the first "
        "character");
  }
  if (user.name == "ballast" || user.name == "anonymous") {
    return InvalidArgument(absl::StrCat("the name '", user.name, "' is reserved"));
  }
  if (!IsOneLine(user.display_name, kUserTextBytesMax) ||
      !IsOneLine(user.email, kUserTextBytesMax)) {
    return InvalidArgument("a display name or email address must be one line of at most 256 bytes");
  }
  return ValidateRateLimits(user.limits);
}

absl::StatusOr<User> Users::Create(User wanted) {
  RETURN_IF_ERROR(ValidateUser(wanted));
  // Keys that an interrupted removal left behind must not become valid again. They are listed first, so that
  // those of a concurrent creation are not among them.
  AccessKeys keys(client_);
  ASSIGN_OR_RETURN(const std::vector<AccessKey> left, keys.ListOf(wanted.name));
  if (const absl::Status found = Find(wanted.name).status(); !absl::IsNotFound(found)) {
    return found.ok() ? UserExists(wanted.name) : found;
  }
  for (const AccessKey& key : left) RETURN_IF_ERROR(IgnoreNotFound(keys.Remove(key.id)));
  return CreateWithoutKeys(std::move(wanted));
}

absl::StatusOr<User> Users::CreateWithoutKeys(User wanted) {
  RETURN_IF_ERROR(ValidateUser(wanted));
  RETURN_IF_ERROR(CheckEmailFree(wanted));
  if (wanted.provider.empty() && absl::StartsWith(wanted.name, "oidc$"))
    return InvalidArgument("names that start with 'oidc$' are reserved for OpenID providers");
  if (wanted.provider.empty() && absl::StartsWith(wanted.name, "ldap$") &&
      wanted.name.size() == kLdapAccountBytes)
    return InvalidArgument("this name is reserved for a user of the LDAP directory");
  if (wanted.display_name.empty()) wanted.display_name = wanted.name;
  NormalizeNames(wanted.policies);
  NormalizeNames(wanted.groups);
  wanted.created_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  wanted.generation = 0;
  // The name of an OpenID subject always stands for the same person.
  if (wanted.provider.empty()) {
    ASSIGN_OR_RETURN(const uint32_t next, RemovedUsers(client_).NextIncarnation(wanted.name));
    wanted.incarnation = std::max(wanted.incarnation, next);
  }
  const absl::Status status = Write(wanted);
  if (ReasonOf(status) == v1::REASON_GENERATION_MISMATCH) return UserExists(wanted.name);
  RETURN_IF_ERROR(status);
  return wanted;
}

absl::Status Users::CheckEmailFree(const User& user) {
  if (user.email.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<User> users, List());
  for (const User& other : users) {
    if (other.name == user.name || !absl::EqualsIgnoreCase(other.email, user.email)) continue;
    return absl::AlreadyExistsError(
        absl::StrCat("user '", other.name, "' already has this email address"));
  }
  return absl::OkStatus();
}

absl::StatusOr<User> Users::Find(const std::string& name) {
  if (!CanBeUser(name)) return NoSuchUser(name);
  const absl::StatusOr<Records::Record> stored = UserRecords(client_).Read(name);
  if (stored.ok()) return DecodeUser(name, *stored);
  return absl::IsNotFound(stored.status()) ? NoSuchUser(name) : stored.status();
}

absl::StatusOr<std::vector<User>> Users::List() {
  static auto* const decoded = new DecodedRecords(kUserDirectory);
  return decoded->ListSound<User>(client_, [](const std::string& name, const auto& record) {
    return CanBeUser(name) ? DecodeUser(name, record) : NoSuchUser(name);
  });
}

absl::StatusOr<User> Users::Change(const std::string& name,
                                   absl::FunctionRef<absl::Status(User&)> change) {
  User user;
  RETURN_IF_ERROR(RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const User before, Find(name));
    user = before;
    RETURN_IF_ERROR(change(user));
    if (user.display_name.empty()) user.display_name = name;
    NormalizeNames(user.policies);
    NormalizeNames(user.groups);
    if (user == before) return absl::OkStatus();
    RETURN_IF_ERROR(ValidateUser(user));
    if (user.email != before.email) RETURN_IF_ERROR(CheckEmailFree(user));
    if (before.disabled && !user.disabled) RETURN_IF_ERROR(EndSessionsOfKeys(client_, name));
    return Write(user);
  }));
  return user;
}

absl::Status Users::Remove(const std::string& name) {
  if (!CanBeUser(name)) return NoSuchUser(name);
  RETURN_IF_ERROR(RecordRemoval(client_, name));
  // The record goes before the keys: without it, none of them works.
  const absl::Status status = UserRecords(client_).Remove(name);
  if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(RemoveKeys(name));
  return status.ok() ? status : NoSuchUser(name);
}

absl::Status Users::Write(const User& user) {
  return UserRecords(client_).Write(user.name, UserRecord(user), user.generation);
}

absl::Status Users::RemoveKeys(const std::string& name) {
  AccessKeys keys(client_);
  ASSIGN_OR_RETURN(const std::vector<AccessKey> all, keys.ListOf(name));
  return CallInParallel(all.size(), [&](int i) { return IgnoreNotFound(keys.Remove(all[i].id)); });
}

absl::Status RemovedUsers::Add(const std::string& name, const RemovedUser& user) {
  const Records records(client_, kRemovedUserDirectory);
  return RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<Records::Record> stored = records.Read(name);
    if (absl::IsNotFound(stored.status())) return records.Write(name, EncodeRemovedUser(user), 0);
    RETURN_IF_ERROR(stored.status());
    RemovedUser last = DecodeRemovedUser(stored->text).value_or(user);
    last.incarnation = std::max(last.incarnation, user.incarnation);
    last.removed_unix_ms = std::max(last.removed_unix_ms, user.removed_unix_ms);
    return records.Write(name, EncodeRemovedUser(last), stored->generation);
  });
}

absl::StatusOr<uint32_t> RemovedUsers::NextIncarnation(const std::string& name) {
  const absl::StatusOr<Records::Record> stored = Records(client_, kRemovedUserDirectory).Read(name);
  if (absl::IsNotFound(stored.status())) return 0U;
  RETURN_IF_ERROR(stored.status());
  const std::optional<RemovedUser> last = DecodeRemovedUser(stored->text);
  if (!last.has_value() || last->incarnation == std::numeric_limits<uint32_t>::max()) {
    return absl::DataLossError(
        absl::StrCat("the record of the removed user '", name, "' is damaged; use another name"));
  }
  return last->incarnation + 1;
}

absl::StatusOr<std::map<std::string, RemovedUser>> RemovedUsers::List() {
  ASSIGN_OR_RETURN(const auto stored, Records(client_, kRemovedUserDirectory).ReadAll());
  std::map<std::string, RemovedUser> users;
  for (const auto& [name, record] : stored) {
    if (const auto user = DecodeRemovedUser(record.text)) users[name] = *user;
  }
  return users;
}

bool IsGroupRecord(const std::string& text) { return DecodeGroup("", {text}).ok(); }

absl::Status ValidateGroupName(absl::string_view name) {
  return !name.empty() && IsOneLine(name, kGroupNameBytesMax) && !absl::StrContains(name, ',')
             ? absl::OkStatus()
             : InvalidArgument("a group name must be one line of 1 to 128 bytes without commas");
}

absl::StatusOr<UserGroup> UserGroups::Change(const std::string& name, bool create,
                                             absl::FunctionRef<void(UserGroup&)> change) {
  return TryChange(name, create, [&](UserGroup& group) {
    change(group);
    return absl::OkStatus();
  });
}

absl::StatusOr<UserGroup> UserGroups::TryChange(
    const std::string& name, bool create, absl::FunctionRef<absl::Status(UserGroup&)> change) {
  if (create) RETURN_IF_ERROR(ValidateGroupName(name));
  UserGroup group;
  RETURN_IF_ERROR(RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<UserGroup> found = Find(name);
    if (!create || !absl::IsNotFound(found.status())) RETURN_IF_ERROR(found.status());
    group = found.value_or(UserGroup{
        .name = name,
        .created_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()))});
    RETURN_IF_ERROR(change(group));
    NormalizeNames(group.policies);
    return found.ok() && group == *found
               ? absl::OkStatus()
               : GroupRecords(client_).Write(name, GroupRecord(group), group.generation);
  }));
  return group;
}

absl::StatusOr<UserGroup> UserGroups::Find(absl::string_view name) {
  if (!ValidateGroupName(name).ok()) return NoSuchGroup(name);
  const absl::StatusOr<Records::Record> stored = GroupRecords(client_).Read(name);
  if (stored.ok()) return DecodeGroup(name, *stored);
  return absl::IsNotFound(stored.status()) ? NoSuchGroup(name) : stored.status();
}

absl::StatusOr<std::vector<UserGroup>> UserGroups::List() {
  static auto* const decoded = new DecodedRecords(kUserGroupDirectory);
  return decoded->ListSound<UserGroup>(client_, DecodeGroup);
}

absl::Status UserGroups::Remove(const std::string& name) {
  if (!ValidateGroupName(name).ok()) return NoSuchGroup(name);
  const absl::Status status = GroupRecords(client_).Remove(name);
  return absl::IsNotFound(status) ? NoSuchGroup(name) : status;
}

}  // namespace ballast::client
