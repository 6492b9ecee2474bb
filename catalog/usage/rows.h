// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/admin_usage.pb.h"
#include "protos/internal/usage_log.pb.h"

// The content of the records of usage (catalog/FORMATS.md#usage). Pure.

namespace ballast::usage {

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

}  // namespace ballast::usage
