// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/buckets/bucket.h"
#include "catalog/usage/rows.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/versions.pb.h"

namespace ballast::usage {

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
