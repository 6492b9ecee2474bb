// SPDX-License-Identifier: Apache-2.0
#include "catalog/usage/ledger.h"

#include <algorithm>
#include <optional>
#include <string>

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
#include "common/types/objects/storage_class.h"

namespace ballast::usage {
namespace {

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
  client::ListOptions range;
  range.start_after = NameOf(first - 1);
  range.cancel = cancel_;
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
    const absl::Status removed = records.Remove(NameOf(interval));
    if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  }
  return absl::OkStatus();
}

}  // namespace ballast::usage
