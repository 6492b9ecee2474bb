// SPDX-License-Identifier: Apache-2.0
#include "client/admin/records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/key.h"
#include "common/types/lost_content.h"
#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

constexpr uint64_t kRecordBytesMax = KiB(256);
constexpr size_t kRecordsPerBatch = 200;
constexpr size_t kAdoptedNameBytesMax = 128;
constexpr int kConflictAttemptsMax = 100;

}  // namespace

Records::Records(Client& client, absl::string_view directory)
    : client_(client), prefix_(absl::StrCat(kReservedPrefix, directory, "/")) {}

absl::StatusOr<Records::Record> Records::Read(absl::string_view name, Cancellation* cancel) const {
  Record record;
  GetOptions get;
  get.cancel = cancel;
  ASSIGN_OR_RETURN(const GetResult got,
                   client_.Get(absl::StrCat(prefix_, name),
                               *MakeStringSink(&record.text, kRecordBytesMax), get));
  record.generation = got.object.generation();
  return record;
}

absl::StatusOr<std::map<std::string, Records::Record>> Records::ReadAll(
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted) const {
  return ReadAll(wanted, nullptr);
}

absl::StatusOr<std::map<std::string, Records::Record>> Records::ReadAll(
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted, Cancellation* cancel) const {
  std::vector<BatchOperation> gets;
  ListOptions options;
  options.prefix = prefix_;
  options.cancel = cancel;
  ListResult page;
  do {
    ASSIGN_OR_RETURN(page, client_.List(options));
    for (const v1::ObjectInfo& object : page.objects) {
      options.start_after = object.key();
      if (wanted(object)) gets.emplace_back().key = object.key();
    }
  } while (page.more);
  std::map<std::string, Record> records;
  for (size_t begin = 0; begin < gets.size(); begin += kRecordsPerBatch) {
    const auto first = gets.begin() + static_cast<ptrdiff_t>(begin);
    const auto count = static_cast<ptrdiff_t>(std::min(kRecordsPerBatch, gets.size() - begin));
    std::vector<absl::StatusOr<BatchResult>> results =
        client_.Batch({first, first + count}, cancel);
    for (size_t i = 0; i < results.size(); ++i) {
      const std::string name = gets[begin + i].key.substr(prefix_.size());
      absl::StatusOr<Record> record =
          results[i].ok() && results[i]->is_inline
              ? Record{std::move(results[i]->value), results[i]->generation}
              : Read(name, cancel);
      if (absl::IsNotFound(record.status())) continue;        // removed meanwhile
      if (IsLostContent(record.status())) record = Record();  // callers find it damaged
      ASSIGN_OR_RETURN(records[name], std::move(record));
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
  const std::string text = record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  if (text.size() > kRecordBytesMax)
    return InvalidArgument(absl::StrCat("the record of '", name, "' is too large"));
  PutOptions put;
  put.if_generation_match = generation;
  put.metadata = metadata;
  ASSIGN_OR_RETURN(const auto stored,
                   client_.Put(absl::StrCat(prefix_, name), *MakeStringSource(text), put));
  return stored.generation;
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
