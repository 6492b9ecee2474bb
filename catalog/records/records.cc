// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/records/envelope.h"
#include "catalog/records/storage.h"
#include "client/master/cache_age.h"
#include "common/env/memory_budget.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "common/types/objects/key.h"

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

// Leaves a listing the time to end before the entries expire.
constexpr absl::Duration kConfirmPeriod = absl::Milliseconds(900);
// A cache holds one record for so many bytes of the metadata cache: about 100,000 at most.
constexpr size_t kCacheBytesPerRecord = 2000;
constexpr size_t kUsedRecordsForListingMin = 200;
// About how many listed records cost as much as one that is read.
constexpr size_t kListedPerRead = 16;

}  // namespace

bool IsUnreadableRecord(const absl::Status& status) {
  return absl::IsDataLoss(status) || status.GetPayload(kUnreadableRecordUrl).has_value();
}

Records::Records(Client& client, absl::string_view directory)
    : client_(client),
      prefix_(absl::StrCat(kReservedPrefix, absl::StripSuffix(directory, "/"), "/")) {}

absl::StatusOr<std::map<std::string, v1::ObjectInfo>> Records::List(Cancellation* cancel) const {
  std::map<std::string, v1::ObjectInfo> objects;
  const auto keep = [&](const v1::ObjectInfo& object) {
    objects[object.key().substr(prefix_.size())] = object;
    return false;
  };
  RETURN_IF_ERROR(ForEach(keep, cancel, [](const std::string&, Record&&) {}));
  return objects;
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
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted, Cancellation* cancel) const {
  std::map<std::string, Record> records;
  RETURN_IF_ERROR(ForEach(wanted, cancel, [&records](const std::string& name, Record&& record) {
    records[name] = std::move(record);
  }));
  return records;
}

absl::Status Records::ForEach(absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted,
                              Cancellation* cancel,
                              absl::FunctionRef<void(const std::string&, Record&&)> visit) const {
  return Scan({.cancel = cancel}, wanted, [visit](const std::string& name, Record&& record) {
    visit(name, std::move(record));
    return true;
  });
}

absl::Status Records::Scan(ListOptions range, absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted,
                           absl::FunctionRef<bool(const std::string&, Record&&)> visit) const {
  Cancellation* const cancel = range.cancel;
  bool stopped = false;
  const auto read = [&](absl::Span<const v1::ObjectInfo> objects) -> absl::Status {
    std::vector<BatchOperation> gets;
    for (const v1::ObjectInfo& object : objects) {
      if (object.size_bytes() <= kBatchedRecordBytesMax) gets.emplace_back().key = object.key();
    }
    std::vector<absl::StatusOr<BatchResult>> results;
    if (!gets.empty()) results = client_.Batch(gets, cancel);
    if (cancel != nullptr && cancel->cancelled()) return absl::CancelledError("cancelled");
    size_t next = 0;
    for (const v1::ObjectInfo& object : objects) {
      const std::string name = object.key().substr(prefix_.size());
      const auto* const got =
          object.size_bytes() <= kBatchedRecordBytesMax ? &results[next++] : nullptr;
      absl::StatusOr<Record> record =
          got != nullptr && got->ok() && (*got)->is_inline
              ? OpenRecord(object.key(), (*got)->value, (*got)->generation)
              : Read(name, cancel);
      if (absl::IsNotFound(record.status())) continue;  // removed meanwhile
      if (IsUnreadableRecord(record.status()))
        record = Record{"", object.generation(), record.status()};
      RETURN_IF_ERROR(record.status());
      stopped = !visit(name, *std::move(record));
      if (stopped) break;
    }
    return absl::OkStatus();
  };
  range.prefix.insert(0, prefix_);
  if (range.prefix.empty()) {
    range.prefix = std::string(kReservedPrefix);
    range.delimiter = std::string(kUsageDirectory);
  }
  if (!range.start_after.empty()) range.start_after.insert(0, prefix_);
  ObjectLister lister = client_.Lister(range);
  for (bool more = true; more && !stopped; range.limit *= 2) {
    range.limit = std::clamp<size_t>(range.limit, 1, kListPageMax);
    ASSIGN_OR_RETURN(auto page, lister.Next(range.limit));
    more = page.size() == range.limit;
    std::erase_if(page, [wanted](const v1::ObjectInfo& object) { return !wanted(object); });
    for (size_t begin = 0; begin < page.size() && !stopped; begin += kRecordsPerBatch) {
      RETURN_IF_ERROR(read(absl::MakeConstSpan(page).subspan(begin, kRecordsPerBatch)));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::map<std::string, Records::Record>> Records::ReadAll(
    Cancellation* cancel) const {
  return ReadAll([](const v1::ObjectInfo&) { return true; }, cancel);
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

RecordCache::RecordCache(Client& client, absl::string_view directory)
    : client_(client), prefix_(absl::StrCat(kReservedPrefix, directory, "/")) {}

void RecordCache::Forget() {
  const absl::MutexLock lock(&mu_);
  ++resets_;
}

absl::StatusOr<RecordCache::Shared> RecordCache::FindShared(
    absl::string_view name, SteadyTime now,
    absl::FunctionRef<absl::StatusOr<Shared>(uint64_t&)> load) {
  uint64_t resets = 0;
  bool lists = false;
  {
    const absl::MutexLock lock(&mu_);
    resets = resets_;
    lists = ShouldList(now);
    const auto found = entries_.find(name);
    if (!lists && found != entries_.end() && CacheAge::IsValid(found->second.valid_until, now) &&
        found->second.resets == resets) {
      CountUse(found->second);
      return found->second.value;
    }
  }
  if (lists) Confirm(now, resets);
  uint64_t generation = 0;
  const absl::StatusOr<Shared> value = load(generation);
  if (!absl::IsNotFound(value.status())) RETURN_IF_ERROR(value.status());
  const absl::MutexLock lock(&mu_);
  if (entries_.size() >= ProcessMemoryBudget().metadata_cache_bytes / kCacheBytesPerRecord) {
    entries_.clear();
  }
  Entry& entry = entries_[name];
  entry = {value.value_or(nullptr), value.ok() ? generation : 0, now + CacheAge::kMax, resets,
           entry.used_in};
  CountUse(entry);
  return entry.value;
}

bool RecordCache::ShouldList(SteadyTime now) {
  const bool due = now >= period_ends_;
  if (now >= period_ends_ + kConfirmPeriod) used_ = 0;  // after a pause
  // When use picks up, the first listing does not wait for the period's end.
  const bool lists = (due || !period_listed_) && !listing_ &&
                     used_ >= std::max(kUsedRecordsForListingMin, listed_ / kListedPerRead);
  if (due || lists) {
    ++period_;
    period_ends_ = now + kConfirmPeriod;
    period_listed_ = lists;
    used_ = 0;
  }
  listing_ |= lists;
  return lists;
}

void RecordCache::CountUse(Entry& entry) {
  if (entry.value != nullptr && std::exchange(entry.used_in, period_) != period_) ++used_;
}

// After a failure, the entries expire and are read one by one.
void RecordCache::Confirm(SteadyTime now, uint64_t resets) {
  ListOptions options{.prefix = prefix_};
  size_t listed = 0;
  for (bool more = true; more;) {
    const absl::StatusOr<ListResult> page = client_.List(options);
    if (!page.ok() || page->objects.empty()) break;
    more = page->more;
    options.start_after = page->objects.back().key();
    listed += page->objects.size();
    const absl::MutexLock lock(&mu_);
    for (const v1::ObjectInfo& object : page->objects) {
      const auto found = entries_.find(absl::string_view(object.key()).substr(prefix_.size()));
      if (found == entries_.end() || found->second.generation != object.generation() ||
          found->second.resets > resets)
        continue;
      found->second.valid_until = std::max(found->second.valid_until, now + CacheAge::kMax);
      found->second.resets = resets;
    }
  }
  const absl::MutexLock lock(&mu_);
  listed_ = listed;
  listing_ = false;
}

}  // namespace ballast::client
