// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gateway/s3/model/target.h"
#include "gateway/s3/observe/request_record.h"

namespace ballast::s3 {

// The requests that a trace shows: those that satisfy all conditions. Pure.
struct TraceFilter {
  std::string bucket;  // empty: any
  std::string prefix;  // of the key
  bool errors = false;
  absl::Duration slower_than;

  // From the parameters bucket, prefix, errors and slower-than. InvalidArgument for any other.
  static absl::StatusOr<TraceFilter> Parse(const Query& query);

  // Never matches a request for a trace.
  bool Matches(const RequestRecord& record) const;
};

}  // namespace ballast::s3
