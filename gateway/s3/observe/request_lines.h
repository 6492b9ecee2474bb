// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "gateway/s3/observe/request_record.h"

// The JSON lines of the access log, the audit log and traces; docs/operations/logging.md has their fields.
// Pure. Every line is valid JSON and UTF-8, has no control characters, and ends with a newline.

namespace ballast::s3 {

// The operation of a request for the trace stream.
inline constexpr absl::string_view kTraceOperation = "Trace";

// Visits `request`, and then one record with the same id for each of its entries.
void ForEachLoggedRecord(const RequestRecord& request,
                         absl::FunctionRef<void(const RequestRecord&)> visit);

// Whether the record belongs in the audit log: an attempt to change something, or a denial.
bool IsAudited(const RequestRecord& record);

// Long input is truncated, and bytes that are not UTF-8 become U+FFFD.
std::string RequestLine(const RequestRecord& record);
std::string LostLinesLine(absl::Time now, uint64_t count);

}  // namespace ballast::s3
