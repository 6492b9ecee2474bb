// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/buckets/bucket.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/admin_usage.pb.h"
#include "protos/internal/usage_log.pb.h"
#include "protos/versions.pb.h"

namespace ballast::usage {

// The content of the records of usage (catalog/FORMATS.md#usage). Pure.

using v1::admin::Traffic;
using v1::usage_log::Record;
using v1::usage_log::Row;
using v1::usage_log::Writer;

// Intervals of one length, which are numbered from the Unix epoch.
struct Resolution {
  absl::string_view name;
  int64_t interval_ms = 0;
  int64_t kept = 0;  // besides the current one

  int64_t IntervalAt(absl::Time time) const { return absl::ToUnixMillis(time) / interval_ms; }
  absl::Time BeginOf(int64_t interval) const {
    return absl::FromUnixMillis(interval * interval_ms);
  }
};
// The additional hour is for a client that computes "a week ago" just before the hour changes.
inline constexpr Resolution kHourly = {"hour", 3'600'000, 7 * 24 + 1};
inline constexpr Resolution kDaily = {"day", 86'400'000, 400};

// The name and owner of the sum of the rows that do not fit. No bucket, key or user has it.
inline constexpr char kOthers[] = "*";

using Rows = std::map<std::pair<std::string, std::string>, Row>;  // by name and owner

void AddTraffic(const Traffic& part, Traffic& sum);
// Adds the numbers, and leaves the name and owner.
void AddNumbers(const Row& part, Row& sum);
// Adds an empty row if there is none.
Row& RowOf(Rows& rows, const std::string& name, const std::string& owner);
uint64_t StoredBytesOf(const Row& row);

// False, without a change, if the record already has this batch of the writer or a later one.
bool ApplyBatch(const Writer& writer, const Rows& batch, Record& record);

// A compressed system record that fits into the metadata. The smallest rows become one if necessary.
absl::StatusOr<std::string> EncodeRecord(Record record);

// How many of the first of `intervals`, which are sorted, have expired. A full history always
// remains, so a clock that is set forward erases nothing.
size_t CountExpired(const Resolution& resolution, const std::vector<int64_t>& intervals,
                    absl::Time now);

// Each series has one record for an interval.
inline constexpr absl::string_view kBucketSeries = "buckets";
inline constexpr absl::string_view kKeySeries = "keys";
inline constexpr absl::string_view kStoredSeries = "stored";  // at the interval's beginning

// Divides what counts against a quota, by StorageClass and without the zeros at the end. Pure.
std::vector<uint64_t> BytesByClass(const v1::BucketUsage& usage);

// The store's records of usage. Any number of processes may write at once.
//
// Thread-safe. `client` and `cancel` (may be null) outlive it. Failure: that of client::Records.
class Ledger {
 public:
  Ledger(client::Client& client, client::Cancellation* cancel) : client_(client), cancel_(cancel) {}

  // Adds requests to the hour and the day of `time`. They count once however often the call is
  // repeated, if the writer repeats it before its next batch. A damaged record is replaced.
  absl::Status Add(absl::string_view series, absl::Time time, const Writer& writer,
                   const Rows& batch) const;

  // Unless a process has done so in this hour, records the stored bytes and removes expired records.
  absl::Status BeginHour(absl::Time now) const;

  // The bytes that these buckets store now.
  absl::StatusOr<Record> Measure(const std::vector<s3::Bucket>& buckets) const;

  // Visits the records from `first` to `last` in order. Returns how many could not be read.
  absl::StatusOr<uint32_t> Scan(
      const Resolution& resolution, absl::string_view series, int64_t first, int64_t last,
      absl::FunctionRef<void(int64_t interval, const Record&)> visit) const;

 private:
  absl::Status Expire(const Resolution& resolution, absl::string_view series, absl::Time now) const;

  client::Client& client_;
  client::Cancellation* const cancel_;
};

}  // namespace ballast::usage
