// SPDX-License-Identifier: Apache-2.0
#include "client/records/envelope.h"

#include <zlib.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

constexpr absl::string_view kEnvelopeMagic = "ballast-record ";
constexpr absl::string_view kCompressedMagic = "ballast-record 12 zlib ";
constexpr char kNeededLevelField[] = "needs_level";

FeatureLevel OwnLevel(const nlohmann::json& value) {
  const auto level = value.find(kNeededLevelField);
  return level != value.end() && level->is_number_unsigned() ? level->get<FeatureLevel>() : 0;
}

// A record may hold others: within a wrapper, or in the entries of a list.
FeatureLevel NeededLevel(const nlohmann::json& record) {
  FeatureLevel level = std::max(kRecordLevelBase, OwnLevel(record));
  for (const nlohmann::json& member : record) {
    level = std::max(level, OwnLevel(member));
    for (const nlohmann::json& inner : member) level = std::max(level, OwnLevel(inner));
  }
  return level;
}

template <typename Record>
Record& InnerObject(Record& record) {
  for (const char* wrapper : {"extended", "scoped"}) {
    if (record.contains(wrapper)) return record[wrapper];
  }
  return record;
}

// Returns whether there were any.
bool AddUnknownFields(const RecordKind& kind, const nlohmann::json& previous,
                      nlohmann::json& fields) {
  if (!previous.is_object() || !fields.is_object()) return false;
  std::set<std::string> optional = absl::StrSplit(kind.optional_fields, ' ');
  optional.insert(kNeededLevelField);
  const size_t known = fields.size();
  for (const auto& field : previous.items()) {
    if (!optional.contains(field.key())) fields.emplace(field.key(), field.value());
  }
  return fields.size() > known;
}

// `rest` follows kCompressedMagic.
absl::StatusOr<std::string> DecompressRecord(absl::string_view rest) {
  const size_t end = rest.find('\n');
  uLongf size = 0;
  if (end == rest.npos || !absl::SimpleAtoi(rest.substr(0, end), &size) ||
      size > kStoredRecordBytesMax) {
    return absl::DataLossError("its envelope is damaged");
  }
  rest.remove_prefix(end + 1);
  std::string plain(size, '\0');
  const int result = uncompress(reinterpret_cast<Bytef*>(plain.data()), &size,
                                reinterpret_cast<const Bytef*>(rest.data()), rest.size());
  if (result != Z_OK || size != plain.size())
    return absl::DataLossError("it cannot be decompressed");
  return plain;
}

}  // namespace

void RequireLevel(nlohmann::json& record, FeatureLevel level) {
  record[kNeededLevelField] = std::max(level, OwnLevel(record));
}

std::string EncodeEnvelope(const Envelope& envelope) {
  if (envelope.level == 0) return envelope.body;
  return absl::StrCat(kEnvelopeMagic, envelope.level, "\n", envelope.body);
}

absl::StatusOr<std::string> CompressRecord(absl::string_view stored) {
  uLongf size = compressBound(stored.size());
  std::string packed(size, '\0');
  if (compress(reinterpret_cast<Bytef*>(packed.data()), &size,
               reinterpret_cast<const Bytef*>(stored.data()), stored.size()) != Z_OK) {
    return absl::ResourceExhaustedError("out of memory while compressing a record");
  }
  packed.resize(size);
  return absl::StrCat(kCompressedMagic, stored.size(), "\n", packed);
}

absl::StatusOr<Envelope> DecodeEnvelope(absl::string_view stored) {
  std::string plain;
  if (absl::ConsumePrefix(&stored, kCompressedMagic)) {
    ASSIGN_OR_RETURN(plain, DecompressRecord(stored));
    stored = plain;
  }
  Envelope envelope;
  if (absl::ConsumePrefix(&stored, kEnvelopeMagic)) {
    const size_t end = stored.find('\n');
    if (end == stored.npos || !absl::SimpleAtoi(stored.substr(0, end), &envelope.level)) {
      return absl::DataLossError("its envelope is damaged");
    }
    stored.remove_prefix(end + 1);
  }
  envelope.body = std::string(stored);
  return envelope;
}

Envelope PlanRecord(const RecordKind& kind, std::string body, const Envelope& previous) {
  nlohmann::json record = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!record.is_structured()) return {.body = std::move(body)};
  if (kind.body == RecordKind::Body::kFields) {
    const auto before = nlohmann::json::parse(previous.body, nullptr, /*allow_exceptions=*/false);
    if (AddUnknownFields(kind, FieldsOf(before), FieldsOf(record))) body = RecordText(record);
  }
  return {.level = NeededLevel(record), .body = std::move(body)};
}

const nlohmann::json& FieldsOf(const nlohmann::json& record) { return InnerObject(record); }
nlohmann::json& FieldsOf(nlohmann::json& record) { return InnerObject(record); }
bool IsWrapped(const nlohmann::json& record) { return &FieldsOf(record) != &record; }

std::string RecordText(const nlohmann::json& record) {
  return record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace ballast::client
