// SPDX-License-Identifier: Apache-2.0
#include "catalog/usage/ledger.h"

#include <algorithm>
#include <numeric>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/quotas.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "common/types/objects/storage_class.h"

namespace ballast::usage {
namespace {

// A batch would count twice only if this many other processes wrote between two attempts.
constexpr int kWritersMax = 2000;

// A request weighs as much as a small object, so that a busy row without bytes is kept too.
uint64_t WeightOf(const Row& row) {
  constexpr uint64_t kRequestBytes = 4096;
  const Traffic& traffic = row.traffic();
  return StoredBytesOf(row) + traffic.received_bytes() + traffic.sent_bytes() +
         traffic.requests() * kRequestBytes;
}

void ReplaceRows(Rows rows, Record& record) {
  record.clear_rows();
  for (auto& [id, row] : rows) *record.add_rows() = std::move(row);
}

void JoinSmallestQuarter(Record& record) {
  std::stable_sort(record.mutable_rows()->pointer_begin(), record.mutable_rows()->pointer_end(),
                   [](const Row* a, const Row* b) { return WeightOf(*a) > WeightOf(*b); });
  Rows rows;
  for (int i = 0; i < record.rows_size(); ++i) {
    const Row& row = record.rows(i);
    const bool stays = i < record.rows_size() / 4 * 3;
    AddNumbers(row, stays ? RowOf(rows, row.name(), row.owner()) : RowOf(rows, kOthers, kOthers));
  }
  ReplaceRows(std::move(rows), record);
}

client::Records RecordsOf(client::Client& client, const Resolution& resolution,
                          absl::string_view series) {
  return {client, absl::StrCat(client::kUsageDirectory, resolution.name, "/", series)};
}

std::string NameOf(int64_t interval) { return absl::StrCat(absl::Dec(interval, absl::kZeroPad8)); }

// -1 for a foreign name.
int64_t IntervalOf(absl::string_view name) {
  int64_t interval = 0;
  return absl::SimpleAtoi(name, &interval) && name == NameOf(interval) ? interval : -1;
}

}  // namespace

void AddTraffic(const Traffic& part, Traffic& sum) {
  sum.set_requests(sum.requests() + part.requests());
  sum.set_client_errors(sum.client_errors() + part.client_errors());
  sum.set_server_errors(sum.server_errors() + part.server_errors());
  sum.set_received_bytes(sum.received_bytes() + part.received_bytes());
  sum.set_sent_bytes(sum.sent_bytes() + part.sent_bytes());
}

void AddNumbers(const Row& part, Row& sum) {
  if (part.has_traffic()) AddTraffic(part.traffic(), *sum.mutable_traffic());
  for (int i = 0; i < part.class_bytes_size(); ++i) {
    if (i == sum.class_bytes_size()) sum.add_class_bytes(0);
    sum.set_class_bytes(i, sum.class_bytes(i) + part.class_bytes(i));
  }
}

Row& RowOf(Rows& rows, const std::string& name, const std::string& owner) {
  Row& row = rows[{name, owner}];
  row.set_name(name);
  row.set_owner(owner);
  return row;
}

uint64_t StoredBytesOf(const Row& row) {
  return std::accumulate(row.class_bytes().begin(), row.class_bytes().end(), uint64_t{0});
}

bool ApplyBatch(const Writer& writer, const Rows& batch, Record& record) {
  auto& writers = *record.mutable_writers();
  const auto known = std::ranges::find(writers, writer.id(), &Writer::id);
  if (known != writers.end()) {
    if (known->batch() >= writer.batch()) return false;
    writers.erase(known);
  }
  if (writers.size() >= kWritersMax) writers.DeleteSubrange(0, writers.size() - kWritersMax + 1);
  *writers.Add() = writer;
  Rows rows = batch;
  for (const Row& row : record.rows()) AddNumbers(row, RowOf(rows, row.name(), row.owner()));
  ReplaceRows(std::move(rows), record);
  return true;
}

absl::StatusOr<std::string> EncodeRecord(Record record) {
  for (;; JoinSmallestQuarter(record)) {
    if (record.ByteSizeLong() > client::kStoredRecordBytesMax) continue;
    ASSIGN_OR_RETURN(std::string stored, client::CompressRecord(record.SerializeAsString()));
    if (stored.size() <= kInlineRecordBytesMax) return stored;
  }
}

size_t CountExpired(const Resolution& resolution, const std::vector<int64_t>& intervals,
                    absl::Time now) {
  const int64_t oldest = resolution.IntervalAt(now) - resolution.kept;
  const int64_t too_old = std::ranges::lower_bound(intervals, oldest) - intervals.begin();
  return std::clamp<int64_t>(std::ssize(intervals) - resolution.kept - 1, 0, too_old);
}

std::vector<uint64_t> BytesByClass(const v1::BucketUsage& usage) {
  std::vector<uint64_t> bytes(usage.class_bytes().begin(), usage.class_bytes().end());
  bytes.resize(kStorageClasses);
  bytes[0] = s3::UsedBytes(usage);
  for (size_t i = 1; i < bytes.size(); ++i) bytes[0] -= std::min(bytes[0], bytes[i]);
  while (!bytes.empty() && bytes.back() == 0) bytes.pop_back();
  return bytes;
}

absl::Status Ledger::Add(absl::string_view series, absl::Time time, const Writer& writer,
                         const Rows& batch) const {
  if (batch.empty()) return absl::OkStatus();
  for (const Resolution& resolution : {kHourly, kDaily}) {
    const client::Records records = RecordsOf(client_, resolution, series);
    const std::string name = NameOf(resolution.IntervalAt(time));
    const auto attempt = [&]() -> absl::Status {
      const absl::StatusOr<client::Records::Record> stored = records.Read(name, cancel_);
      Record record;
      std::optional<uint64_t> generation;  // unknown if the record is lost
      if (stored.ok()) {
        generation = stored->generation;
        if (!record.ParseFromString(stored->text)) record.Clear();
      } else if (absl::IsNotFound(stored.status())) {
        generation = 0;
      } else if (!absl::IsDataLoss(stored.status())) {
        return stored.status();
      }
      if (!ApplyBatch(writer, batch, record)) return absl::OkStatus();
      ASSIGN_OR_RETURN(const std::string text, EncodeRecord(std::move(record)));
      return records.Store(name, text, generation, {}, cancel_).status();
    };
    RETURN_IF_ERROR(client::RepeatOnConflict(attempt));
  }
  return absl::OkStatus();
}

absl::Status Ledger::BeginHour(absl::Time now) const {
  const absl::Status found = RecordsOf(client_, kHourly, kStoredSeries)
                                 .Read(NameOf(kHourly.IntervalAt(now)), cancel_)
                                 .status();
  if (!absl::IsNotFound(found)) return client::IsUnreadableRecord(found) ? absl::OkStatus() : found;
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(client_, cancel_).List());
  ASSIGN_OR_RETURN(Record measured, Measure(buckets));
  ASSIGN_OR_RETURN(const std::string text, EncodeRecord(std::move(measured)));
  // The hour's record is the last, because it tells other processes that all is done.
  for (const Resolution& resolution : {kDaily, kHourly}) {
    for (const absl::string_view series : {kBucketSeries, kKeySeries, kStoredSeries}) {
      RETURN_IF_ERROR(Expire(resolution, series, now));
    }
    const absl::Status status = RecordsOf(client_, resolution, kStoredSeries)
                                    .Store(NameOf(resolution.IntervalAt(now)), text, 0, {}, cancel_)
                                    .status();
    if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) RETURN_IF_ERROR(status);
  }
  return absl::OkStatus();
}

absl::StatusOr<Record> Ledger::Measure(const std::vector<s3::Bucket>& buckets) const {
  std::vector<std::string> names;
  names.reserve(buckets.size());
  for (const s3::Bucket& bucket : buckets) names.push_back(bucket.name);
  ASSIGN_OR_RETURN(const auto sizes, client::Versions(client_, cancel_).Usage(names));
  Record record;
  for (size_t i = 0; i < buckets.size(); ++i) {
    Row& row = *record.add_rows();
    row.set_name(names[i]);
    row.set_owner(std::string(s3::OwnerOf(buckets[i])));
    for (const uint64_t bytes : BytesByClass(sizes[i])) row.add_class_bytes(bytes);
  }
  return record;
}

absl::StatusOr<uint32_t> Ledger::Scan(const Resolution& resolution, absl::string_view series,
                                      int64_t first, int64_t last,
                                      absl::FunctionRef<void(int64_t, const Record&)> visit) const {
  const client::ListOptions range{.start_after = NameOf(first - 1), .cancel = cancel_};
  uint32_t unreadable = 0;
  Record record;
  const auto decode = [&](const std::string& name, client::Records::Record&& stored) {
    const int64_t interval = IntervalOf(name);
    if (interval < first || interval > last) return interval < first;
    if (stored.unreadable.ok() && record.ParseFromString(stored.text)) {
      visit(interval, record);
    } else {
      ++unreadable;
    }
    return true;
  };
  const auto all = [](const v1::ObjectInfo&) { return true; };
  RETURN_IF_ERROR(RecordsOf(client_, resolution, series).Scan(range, all, decode));
  return unreadable;
}

absl::Status Ledger::Expire(const Resolution& resolution, absl::string_view series,
                            absl::Time now) const {
  const client::Records records = RecordsOf(client_, resolution, series);
  ASSIGN_OR_RETURN(const auto objects, records.List(cancel_));
  std::vector<int64_t> intervals;
  for (const auto& [name, object] : objects) {
    if (const int64_t interval = IntervalOf(name); interval >= 0) intervals.push_back(interval);
  }
  intervals.resize(CountExpired(resolution, intervals, now));
  for (const int64_t interval : intervals) {
    RETURN_IF_ERROR(client::IgnoreNotFound(records.Remove(NameOf(interval))));
  }
  return absl::OkStatus();
}

}  // namespace ballast::usage
