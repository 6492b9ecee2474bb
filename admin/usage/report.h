// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/buckets/bucket.h"
#include "catalog/usage/ledger.h"
#include "protos/admin_usage.pb.h"

// The response of Admin.ReportUsage. Pure.

namespace ballast::usage {

// The intervals of a report.
struct Range {
  Resolution resolution;
  int64_t first = 0;
  int64_t last = 0;  // >= first
};

// Checks the request, and limits its range to what is kept. INVALID_ARGUMENT.
absl::StatusOr<Range> PlanRange(const v1::admin::ReportUsageRequest& request, absl::Time now);

// Sums records by the names that a request asks for. Its memory is bounded.
class ReportBuilder {
 public:
  // With `owner`, only the rows of that account count. `buckets` are those that exist now.
  ReportBuilder(const v1::admin::ReportUsageRequest& request, const Range& range,
                std::optional<std::string> owner, const std::vector<s3::Bucket>& buckets);

  // Requires: range.first <= interval <= range.last.
  void AddRequests(int64_t interval, const Record& record);
  // What was stored when `interval` began. Requires: calls have ascending intervals, from
  // range.first to range.last + 1.
  void AddStored(int64_t interval, const Record& record);

  v1::admin::UsageReport Finish() &&;

 private:
  struct Sum {
    Row numbers;  // class_bytes and the owner are the latest
    int64_t measured_in = -1;
    uint64_t first_bytes = 0;
    double summed_bytes = 0;  // of the measurements after the beginning of the range
  };

  // Visits the sums that `row` counts in, and returns whether there are any.
  bool ForEachSum(const Row& row, absl::FunctionRef<void(Sum&)> visit);

  const v1::admin::ReportUsageRequest request_;
  const Range range_;
  const std::optional<std::string> owner_;
  std::map<std::string, std::vector<std::string>> tags_;  // KEY=VALUE, by bucket
  std::set<std::string> new_buckets_;                     // created within the range
  absl::node_hash_map<std::string, Sum> sums_;
  std::vector<int64_t> measurements_;  // their intervals
  v1::admin::UsageReport report_;
};

}  // namespace ballast::usage
