// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/session_epoch.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/restore_record.h"

namespace ballast::client {

absl::StatusOr<std::string> ReadSessionEpoch(Client& client) {
  const absl::StatusOr<Records::Record> record = Records(client).Read(kRestoreRecordKey);
  if (absl::IsNotFound(record.status())) return std::string();
  RETURN_IF_ERROR(record.status());
  const auto json = nlohmann::json::parse(record->text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::DataLossError("the record of the last restore is damaged");
  const auto epoch = json.find(kSessionEpochField);
  return epoch != json.end() && epoch->is_string() ? epoch->get<std::string>() : record->text;
}

absl::StatusOr<bool> IsUnconfirmedCopy(Client& client, Cancellation* cancel) {
  const absl::StatusOr<Records::Record> record = Records(client).Read(kRestoreRecordKey, cancel);
  if (absl::IsNotFound(record.status())) return false;
  RETURN_IF_ERROR(record.status());
  const auto json = nlohmann::json::parse(record->text, nullptr, /*allow_exceptions=*/false);
  return !json.is_object() || json.contains(kUnconfirmedField);
}

absl::StatusOr<bool> ConfirmCopy(Client& client) {
  const Records records(client);
  bool was_unconfirmed = false;
  RETURN_IF_ERROR(RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<Records::Record> record = records.Read(kRestoreRecordKey);
    if (!record.ok()) return absl::IsNotFound(record.status()) ? absl::OkStatus() : record.status();
    auto json = nlohmann::json::parse(record->text, nullptr, /*allow_exceptions=*/false);
    if (!json.is_object()) return absl::DataLossError("the record of the last restore is damaged");
    was_unconfirmed = json.erase(kUnconfirmedField) != 0;
    return was_unconfirmed
               ? records.Store(kRestoreRecordKey, json.dump(), record->generation).status()
               : absl::OkStatus();
  }));
  return was_unconfirmed;
}

absl::Status EndAllSessions(Client& client, bool is_copy) {
  const Records records(client);
  const absl::StatusOr<bool> unconfirmed = is_copy ? true : IsUnconfirmedCopy(client);
  if (!IsUnreadableRecord(unconfirmed.status())) RETURN_IF_ERROR(unconfirmed.status());
  const std::string text = RestoreRecordText(RealClock().WallNow(), unconfirmed.value_or(true));
  RETURN_IF_ERROR(records.Store(kRestoreRecordKey, text, std::nullopt).status());
  const ListOptions logins{.prefix = absl::StrCat(kAccessKeysPrefix, kConsoleLoginKeyPrefix)};
  absl::Status failure;
  const auto remove = [&](const std::string& key, Records::Record&&) {
    failure.Update(IgnoreNotFound(records.Remove(key)));
    return failure.ok();
  };
  const auto all = [](const v1::ObjectInfo&) { return true; };
  RETURN_IF_ERROR(records.Scan(logins, all, remove));
  return failure;
}

}  // namespace ballast::client
