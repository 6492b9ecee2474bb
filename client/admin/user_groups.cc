// SPDX-License-Identifier: Apache-2.0
#include "client/admin/user_groups.h"

#include <nlohmann/json.hpp>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "client/records/identity_checks.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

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
  ASSIGN_OR_RETURN(const auto stored, GroupRecords(client_).ReadAll());
  std::vector<UserGroup> groups;
  for (const auto& [name, record] : stored) {
    if (auto group = DecodeGroup(name, record); group.ok()) groups.push_back(*std::move(group));
  }
  return groups;
}

absl::Status UserGroups::Remove(const std::string& name) {
  if (!ValidateGroupName(name).ok()) return NoSuchGroup(name);
  const absl::Status status = GroupRecords(client_).Remove(name);
  return absl::IsNotFound(status) ? NoSuchGroup(name) : status;
}

}  // namespace ballast::client
