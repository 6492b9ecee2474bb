// SPDX-License-Identifier: Apache-2.0
#include "node/start_record.h"

#include <nlohmann/json.hpp>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/reserved_keys.h"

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
  std::string text;
  client::GetOptions get;
  get.cancel = cancel;
  const auto read = client.Get(StartRecordKey(name), *client::MakeStringSink(&text, MiB(1)), get);
  if (absl::IsNotFound(read.status())) return record;
  RETURN_IF_ERROR(read.status());
  const nlohmann::json json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() ||
      !absl::c_all_of(json, [](const nlohmann::json& value) { return value.is_string(); })) {
    return absl::DataLossError(StartRecordKey(name) + " is stored in an unrecognized format");
  }
  json.get_to(record.fields);
  record.generation = read->object.generation();
  return record;
}

absl::Status WriteStartRecord(client::Client& client, StartRecord& record) {
  const std::string text =
      nlohmann::json(record.fields).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  client::PutOptions options;
  options.if_generation_match = record.generation;
  ASSIGN_OR_RETURN(
      const client::PutResult written,
      client.Put(StartRecordKey(record.name), *client::MakeStringSource(text), options));
  record.generation = written.generation;
  return absl::OkStatus();
}

absl::Status ReplaceStartRecord(client::Client& client, StartRecord& record) {
  const auto stored = client.Stat(StartRecordKey(record.name));
  if (!absl::IsNotFound(stored.status())) RETURN_IF_ERROR(stored.status());
  record.generation = stored.ok() ? stored->generation() : 0;
  return WriteStartRecord(client, record);
}

}  // namespace ballast::standalone
