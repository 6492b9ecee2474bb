// SPDX-License-Identifier: Apache-2.0
#include "client/admin/records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/records/envelope.h"
#include "client/records/kinds.h"
#include "client/records/storage.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/key.h"
#include "common/types/lost_content.h"
#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

// For directories that users of the library choose.
constexpr RecordKind kForeignRecordKind = {
    .path = "", .noun = "", .bytes_max = KiB(256), .body = RecordKind::Body::kMap};
constexpr uint64_t kRecordSlackBytes = 128;
constexpr absl::string_view kUnreadableRecordUrl = "ballast/unreadable-record";
constexpr uint64_t kBatchedRecordBytesMax = KiB(12);
constexpr size_t kRecordsPerBatch = 200;
constexpr size_t kAdoptedNameBytesMax = 128;
constexpr int kConflictAttemptsMax = 100;

// A record that is at its limit, or that version 1.0 stored above it, can still be resealed or change its state.
uint64_t WriteLimit(const RecordKind& kind, uint64_t previous_bytes) {
  const bool is_oversized = previous_bytes > kind.bytes_max + kRecordSlackBytes;
  const uint64_t base = is_oversized ? previous_bytes : std::min(previous_bytes, kind.bytes_max);
  return std::max(kind.bytes_max, base + kRecordSlackBytes);
}

absl::Status UnreadableRecord(absl::StatusCode code, absl::string_view key, absl::string_view why) {
  absl::Status status(code,
                      absl::StrCat("the record of ", RecordSubject(key), " cannot be read: ", why));
  status.SetPayload(kUnreadableRecordUrl, absl::Cord());
  return status;
}

absl::StatusOr<Records::Record> OpenRecord(absl::string_view key, absl::string_view bytes,
                                           uint64_t generation) {
  absl::StatusOr<Envelope> envelope = DecodeEnvelope(bytes);
  if (!envelope.ok())
    return UnreadableRecord(absl::StatusCode::kDataLoss, key, envelope.status().message());
  if (envelope->level > kFeatureLevelSupported) {
    return UnreadableRecord(
        absl::StatusCode::kFailedPrecondition, key,
        absl::StrCat("it needs a release with feature level ", envelope->level));
  }
  return Records::Record{std::move(envelope->body), generation};
}

}  // namespace

bool IsUnreadableRecord(const absl::Status& status) {
  return absl::IsDataLoss(status) || status.GetPayload(kUnreadableRecordUrl).has_value();
}

Records::Records(Client& client, absl::string_view directory)
    : client_(client),
      prefix_(absl::StrCat(kReservedPrefix, absl::StripSuffix(directory, "/"), "/")) {}

absl::StatusOr<std::map<std::string, v1::ObjectInfo>> Records::List(Cancellation* cancel) const {
  ListOptions options;
  options.prefix = prefix_.empty() ? std::string(kReservedPrefix) : prefix_;
  options.cancel = cancel;
  ObjectLister lister = client_.Lister(options);
  std::map<std::string, v1::ObjectInfo> objects;
  while (true) {
    ASSIGN_OR_RETURN(auto page, lister.Next(kListPageMax));
    for (v1::ObjectInfo& object : page) objects[object.key().substr(prefix_.size())].Swap(&object);
    if (page.size() < kListPageMax) return objects;
  }
}

absl::StatusOr<Records::Record> Records::Read(absl::string_view name, Cancellation* cancel) const {
  const std::string key = absl::StrCat(prefix_, name);
  const absl::StatusOr<StoredRecord> stored = FetchRecord(client_, key, cancel);
  if (stored.ok()) return OpenRecord(key, stored->bytes, stored->object.generation());
  const absl::Status& status = stored.status();
  if (IsLostContent(status)) {
    return UnreadableRecord(absl::StatusCode::kDataLoss, key,
                            "it was lost with a damaged block of the metadata database");
  }
  if (ReasonOf(status) == v1::REASON_CHUNK_UNAVAILABLE) {
    return UnreadableRecord(absl::StatusCode::kUnavailable, key, status.message());
  }
  return absl::IsDataLoss(status) ? UnreadableRecord(status.code(), key, status.message()) : status;
}

absl::StatusOr<std::map<std::string, Records::Record>> Records::ReadAll(
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted) const {
  return ReadAll(wanted, nullptr);
}

absl::StatusOr<std::map<std::string, Records::Record>> Records::ReadAll(
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted, Cancellation* cancel) const {
  ASSIGN_OR_RETURN(const auto objects, List(cancel));
  std::map<std::string, Record> records;
  const auto add = [&](const std::string& name, absl::StatusOr<Record> record) -> absl::Status {
    if (absl::IsNotFound(record.status())) return absl::OkStatus();  // removed meanwhile
    if (IsUnreadableRecord(record.status()))
      record = Record{"", objects.at(name).generation(), record.status()};
    ASSIGN_OR_RETURN(records[name], std::move(record));
    return absl::OkStatus();
  };
  std::vector<BatchOperation> gets;
  for (const auto& [name, object] : objects) {
    if (!wanted(object)) continue;
    if (object.size_bytes() <= kBatchedRecordBytesMax) {
      gets.emplace_back().key = object.key();
    } else {
      RETURN_IF_ERROR(add(name, Read(name, cancel)));
    }
  }
  for (size_t begin = 0; begin < gets.size(); begin += kRecordsPerBatch) {
    const auto first = gets.begin() + static_cast<ptrdiff_t>(begin);
    const auto count = static_cast<ptrdiff_t>(std::min(kRecordsPerBatch, gets.size() - begin));
    std::vector<absl::StatusOr<BatchResult>> results =
        client_.Batch({first, first + count}, cancel);
    for (size_t i = 0; i < results.size(); ++i) {
      const std::string& key = gets[begin + i].key;
      const std::string name = key.substr(prefix_.size());
      RETURN_IF_ERROR(add(name, results[i].ok() && results[i]->is_inline
                                    ? OpenRecord(key, results[i]->value, results[i]->generation)
                                    : Read(name, cancel)));
    }
  }
  return records;
}

absl::StatusOr<std::map<std::string, Records::Record>> Records::ReadAll() const {
  return ReadAll([](const v1::ObjectInfo&) { return true; });
}

absl::Status Records::Write(absl::string_view name, const nlohmann::json& record,
                            uint64_t generation, const MetadataPairs& metadata) const {
  return Replace(name, record, generation, metadata).status();
}

absl::StatusOr<uint64_t> Records::Replace(absl::string_view name, const nlohmann::json& record,
                                          uint64_t generation,
                                          const MetadataPairs& metadata) const {
  return Store(name, RecordText(record), generation, metadata);
}

absl::StatusOr<uint64_t> Records::Store(absl::string_view name, const std::string& text,
                                        std::optional<uint64_t> generation,
                                        const MetadataPairs& metadata, Cancellation* cancel) const {
  const std::string key = absl::StrCat(prefix_, name);
  const RecordKind* const row = KindOfRecord(key);
  const RecordKind& kind = row != nullptr ? *row : kForeignRecordKind;
  Envelope previous;
  if (generation != uint64_t{0}) {
    absl::StatusOr<Record> read = Read(name, cancel);
    const absl::Status& status = read.status();
    const bool is_lost = IsUnreadableRecord(status) && !absl::IsFailedPrecondition(status);
    if (!is_lost && !absl::IsNotFound(status)) RETURN_IF_ERROR(status);
    if (read.ok()) previous.body = std::move(read->text);
  }
  const Envelope envelope = PlanRecord(kind, text, previous);
  if (envelope.body.size() > WriteLimit(kind, previous.body.size())) {
    return InvalidArgument(absl::StrCat("the record of ", RecordSubject(key),
                                        " is too large: the limit is ", kind.bytes_max / KiB(1),
                                        " KiB"));
  }
  if (envelope.level > kRecordLevelBase)
    RETURN_IF_ERROR(CheckRecordLevel(client_, envelope.level, cancel));
  PutOptions put;
  put.if_generation_match = generation;
  put.metadata = metadata;
  put.metadata.emplace_back(kRecordLevelEntry, absl::StrCat(envelope.level));
  put.cancel = cancel;
  return PutRecord(client_, key, EncodeEnvelope(envelope), put);
}

absl::Status Records::RemoveIf(absl::string_view name, uint64_t generation) const {
  return client_.Delete(absl::StrCat(prefix_, name), {.if_generation_match = generation}).status();
}

absl::Status Records::Remove(absl::string_view name) const {
  return client_.Delete(absl::StrCat(prefix_, name), {}).status();
}

absl::Status RepeatOnConflict(absl::FunctionRef<absl::Status()> attempt) {
  for (int left = kConflictAttemptsMax;; --left) {
    absl::Status status = attempt();
    if (left == 1 || ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) return status;
  }
}

bool HasShapeOf(const nlohmann::json& record, const nlohmann::json& example) {
  const auto is_string = [](const nlohmann::json& item) { return item.is_string(); };
  for (const auto& member : example.items()) {
    const auto found = record.find(member.key());
    if (found == record.end() || found->type() != member.value().type() ||
        (found->is_array() && !std::all_of(found->begin(), found->end(), is_string))) {
      return false;
    }
  }
  return true;
}

bool IsOneLine(absl::string_view text, size_t bytes_max) {
  return text.size() <= bytes_max && IsValidUtf8(text) &&
         std::none_of(text.begin(), text.end(), absl::ascii_iscntrl);
}

bool IsAdoptedName(absl::string_view name) {
  return name.size() >= 3 && IsOneLine(name, kAdoptedNameBytesMax) &&
         name.find_first_of(" =,") == name.npos && name[0] != '*' && name[0] != '.' &&
         !absl::StartsWith(name, "_STS");
}

void NormalizeNames(std::vector<std::string>& names) {
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

}  // namespace ballast::client
