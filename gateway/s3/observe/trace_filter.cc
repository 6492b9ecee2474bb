// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/trace_filter.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/observe/request_lines.h"

namespace ballast::s3 {

absl::StatusOr<TraceFilter> TraceFilter::Parse(const Query& query) {
  TraceFilter filter;
  for (const auto& [name, value] : query.parameters()) {
    if (name == "bucket") {
      filter.bucket = value;
    } else if (name == "prefix") {
      filter.prefix = value;
    } else if (name == "errors") {
      if (!absl::SimpleAtob(value, &filter.errors)) {
        return MakeError(kInvalidArgument, "errors must be true or false");
      }
    } else if (name == "slower-than") {
      if (!absl::ParseDuration(value, &filter.slower_than) ||
          filter.slower_than < absl::ZeroDuration()) {
        return MakeError(kInvalidArgument, "slower-than must be a duration such as 250ms");
      }
    } else {
      return MakeError(kInvalidArgument, absl::StrCat("a trace has no parameter '", name, "'"));
    }
  }
  return filter;
}

bool TraceFilter::Matches(const RequestRecord& record) const {
  const bool failed = record.http_status >= 400 || !record.error.empty();
  return record.operation != kTraceOperation && (bucket.empty() || record.bucket == bucket) &&
         absl::StartsWith(record.key, prefix) && (failed || !errors) &&
         record.elapsed >= slower_than;
}

}  // namespace ballast::s3
