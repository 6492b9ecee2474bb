// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/start_record.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"

namespace ballast::standalone {
namespace {

std::string StartRecordKey(const std::string& name) {
  return absl::StrCat(kReservedPrefix, "start/", name);
}

}  // namespace

std::string StartRecord::Field(const std::string& field) const {
  const auto found = fields.find(field);
  return found == fields.end() ? "" : found->second;
}

absl::StatusOr<StartRecord> ReadStartRecord(client::Client& client, const std::string& name,
                                            client::Cancellation* cancel) {
  StartRecord record = {.name = name, .fields = {}};
  const auto read = client::Records(client).Read(StartRecordKey(name), cancel);
  if (absl::IsNotFound(read.status())) return record;
  RETURN_IF_ERROR(read.status());
  const nlohmann::json json =
      nlohmann::json::parse(read->text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() ||
      !absl::c_all_of(json, [](const nlohmann::json& value) { return value.is_string(); })) {
    return absl::DataLossError(StartRecordKey(name) + " is stored in an unrecognized format");
  }
  json.get_to(record.fields);
  record.generation = read->generation;
  return record;
}

absl::StatusOr<StartRecord> ReadStartRecordOrBlank(client::Client& client,
                                                   const std::string& name) {
  absl::StatusOr<StartRecord> record = ReadStartRecord(client, name);
  if (!client::IsUnreadableRecord(record.status())) return record;
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, client.Stat(StartRecordKey(name)));
  return StartRecord{.name = name, .fields = {}, .generation = object.generation()};
}

absl::Status WriteStartRecord(client::Client& client, StartRecord& record) {
  ASSIGN_OR_RETURN(record.generation, client::Records(client).Replace(StartRecordKey(record.name),
                                                                      nlohmann::json(record.fields),
                                                                      record.generation));
  return absl::OkStatus();
}

absl::Status ReplaceStartRecord(client::Client& client, StartRecord& record) {
  const auto stored = client.Stat(StartRecordKey(record.name));
  if (!absl::IsNotFound(stored.status())) RETURN_IF_ERROR(stored.status());
  record.generation = stored.ok() ? stored->generation() : 0;
  return WriteStartRecord(client, record);
}

}  // namespace ballast::standalone
