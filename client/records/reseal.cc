// SPDX-License-Identifier: Apache-2.0
#include "client/records/reseal.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "client/admin/access_keys.h"
#include "client/admin/key_findings.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "client/records/kinds.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::client {
namespace {

absl::Status ResealRecord(const Records& records, const std::string& key, SealingKeys& keys) {
  ASSIGN_OR_RETURN(const SealingKeys::Keys sealing, keys.Fetch());
  if (sealing.current.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Records::Record stored, records.Read(key));
  nlohmann::json record = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
  std::string secrets;
  if (const std::optional<SealedSecret> sealed = SealedSecretIn(key, stored.text)) {
    ASSIGN_OR_RETURN(const auto opened, keys.Open(sealed->context, sealed->sealed));
    if (opened.has_value() && opened->key != sealing.current) secrets = opened->plain;
  } else if (record.contains("secrets") && record["secrets"].is_string()) {
    absl::Base64Unescape(record["secrets"].get<std::string>(), &secrets);
  }
  if (secrets.empty()) return absl::OkStatus();
  record.erase("secrets");
  record["sealed_secrets"] = absl::Base64Escape(security::Seal(sealing.current, key, secrets));
  return records.Write(key, record, stored.generation);
}

absl::Status ResealKind(Client& client, const RecordKind& kind) {
  if (kind.secrets == RecordKind::Secrets::kAccessKey) return AccessKeys(client).SealAll();
  ASSIGN_OR_RETURN(const auto objects, Records(client, kind.path).List());
  SealingKeys keys(client);
  absl::Status first;
  for (const auto& entry : objects) {
    const absl::Status status =
        RepeatOnConflict([&] { return ResealRecord(Records(client), entry.second.key(), keys); });
    if (absl::IsNotFound(status) || absl::IsDataLoss(status)) continue;
    if (EndsResealing(status)) RETURN_IF_ERROR(status);
    first.Update(status);
  }
  return first;
}

}  // namespace

bool EndsResealing(const absl::Status& status) {
  return !IsUnreadableRecord(status) &&
         (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
          absl::IsCancelled(status));
}

absl::Status ResealRecords(Client& client, absl::string_view prefix) {
  absl::Status first;
  for (const RecordKind& kind : RecordKinds()) {
    if (kind.secrets == RecordKind::Secrets::kNone || (!prefix.empty() && prefix != kind.prefix()))
      continue;
    const absl::Status status = ResealKind(client, kind);
    if (EndsResealing(status)) RETURN_IF_ERROR(status);
    first.Update(status);
  }
  return first;
}

}  // namespace ballast::client
