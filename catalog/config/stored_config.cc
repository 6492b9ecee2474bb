// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/stored_config.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/config/integration_rules.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealed_records.h"
#include "client/public/client.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::s3::config {
namespace {

constexpr char kConfigRecordName[] = "server";
constexpr char kConfigRepairHint[] = "replace it with 'mc admin config import'";

SealedRecords ConfigRecords(client::Client& client) {
  return SealedRecords(client, {.prefix = absl::StripSuffix(kRecordKey, kConfigRecordName),
                                .noun = "configuration",
                                .count_max = 16,
                                .replace_hint = "try again",
                                .repair_hint = kConfigRepairHint});
}

absl::Status WriteConfigRecord(client::Client& client, const Stored& stored) {
  nlohmann::json secrets;
  secrets["settings"] = stored.settings;
  secrets["declared"] = stored.declared;
  const SealedRecord record{{{"entries", absl::StrCat(stored.settings.size())},
                             {"authorities", stored.authorities},
                             {"authorities_node", stored.authorities_node},
                             {"restart_id", stored.restart_id}},
                            client::RecordText(secrets)};
  absl::Status status = ConfigRecords(client).Store(kConfigRecordName, record, stored.generation);
  if (!absl::IsAborted(status) && !absl::IsAlreadyExists(status)) return status;
  return ballast::MakeError(v1::REASON_GENERATION_MISMATCH, status.message());
}

}  // namespace

Values Stored::Variables() const {
  Values all;
  for (const auto& node : declared) {
    for (const auto& [name, value] : node.second) all[name] = value;
  }
  return all;
}

Settings Stored::VariableSettings(const Settings& own) const {
  Settings all;
  for (const auto& node : declared) all = MergeVariables(all, SettingsOfVariables(node.second));
  return MergeVariables(all, own);
}

Settings Stored::Effective() const { return Overlay(settings, VariableSettings()); }

absl::StatusOr<Stored> Read(client::Client& client) {
  SealedRecords records = ConfigRecords(client);
  absl::StatusOr<SealedRecord> record = records.Read(kConfigRecordName, /*with_secrets=*/true);
  if (absl::IsNotFound(record.status())) return Stored();
  if (absl::IsDataLoss(record.status())) {
    // Nodes declare their variables again, so only settings can be lost with the sealing key.
    auto plain = records.Read(kConfigRecordName, /*with_secrets=*/false);
    if (plain.ok() && plain->fields["entries"] == "0") record = std::move(plain);
  }
  RETURN_IF_ERROR(record.status());
  Stored stored{.authorities = record->fields["authorities"],
                .authorities_node = record->fields["authorities_node"],
                .restart_id = record->fields["restart_id"],
                .generation = record->generation};
  stored.lacks_key = record->secrets.empty();
  if (stored.lacks_key) return stored;
  try {
    const nlohmann::json secrets = nlohmann::json::parse(record->secrets);
    secrets.at("settings").get_to(stored.settings);
    secrets.at("declared").get_to(stored.declared);
  } catch (const nlohmann::json::exception&) {
    return absl::DataLossError(absl::StrCat("the configuration is damaged; ", kConfigRepairHint));
  }
  return stored;
}

absl::StatusOr<uint64_t> ReadGeneration(client::Client& client, client::Cancellation* cancel) {
  const absl::StatusOr<v1::ObjectInfo> object = client.Stat(kRecordKey, cancel);
  if (absl::IsNotFound(object.status())) return 0;
  RETURN_IF_ERROR(object.status());
  return object->generation();
}

absl::StatusOr<std::vector<std::string>> ReadIntegrationNames(client::Client& client) {
  const absl::StatusOr<Stored> stored = Read(client);
  if (!absl::IsDataLoss(stored.status())) RETURN_IF_ERROR(stored.status());
  return IntegrationsInUse(stored.value_or(Stored()).Effective());
}

absl::Status Change(client::Client& client, IfUnreadable unreadable,
                    absl::FunctionRef<absl::Status(Stored&)> change) {
  return client::RepeatOnConflict([&]() -> absl::Status {
    absl::StatusOr<Stored> before = Read(client);
    const bool replaces = absl::IsDataLoss(before.status()) && unreadable == IfUnreadable::kReplace;
    if (replaces) {
      before = Stored();
      ASSIGN_OR_RETURN(before->generation, ReadGeneration(client, nullptr));
    }
    RETURN_IF_ERROR(before.status());
    Stored after = *before;
    after.lacks_key = false;
    RETURN_IF_ERROR(change(after));
    after.settings["api"].erase("root_access");
    after.settings["compression"].erase("enable");
    after.settings = Normalize(std::move(after.settings));
    return after == *before && !replaces ? absl::OkStatus() : WriteConfigRecord(client, after);
  });
}

}  // namespace ballast::s3::config
