// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "s3/observe/request_record.h"

namespace ballast::s3 {

// The JSON lines of the access log, the audit log and traces; docs/operations/monitoring.md#logs-and-traces has their fields.
// Pure. Every line is valid JSON and UTF-8, has no control characters, and ends with a newline.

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

// The JSON entries of a request for an audit webhook (docs/s3/minio_admin.md#audit-webhooks): one, unless its list of
// objects is too long for a queued event. Pure.
std::vector<std::string> MinioAuditEntries(const RequestRecord& record,
                                           const std::string& deployment_id);

// MinIO's name of an operation.
std::string MinioOperationName(absl::string_view operation);

}  // namespace ballast::s3
