// SPDX-License-Identifier: Apache-2.0
#include "client/admin/removed_users.h"

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

constexpr absl::string_view kRemovedUserDirectory = "s3/removed_users";

nlohmann::json EncodeRemovedUser(const RemovedUser& user) {
  return {{"incarnation", user.incarnation}, {"removed_unix_ms", user.removed_unix_ms}};
}

std::optional<RemovedUser> DecodeRemovedUser(const std::string& text) {
  const auto record = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!HasShapeOf(record, EncodeRemovedUser({}))) return std::nullopt;
  return RemovedUser{record["incarnation"], record["removed_unix_ms"]};
}

}  // namespace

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

}  // namespace ballast::client
