// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"

// What a copy knows of its sources (docs/internals/formats/standby_records.md). Failure: the client's.

namespace ballast::s3 {

// For a rule for all buckets, both buckets are kUnbucketed.
struct SourceReport {
  std::string cluster_id = "";
  std::string name = "";
  std::string source_bucket = "";
  std::string bucket = "";
  uint64_t complete_unix_ms = 0;  // 0: the copy is not complete
  uint64_t measured_unix_ms = 0;  // orders the reports of a source's endpoints
  uint64_t reported_unix_ms = 0;  // by the copy's clock
  bool partial = false;
  bool ended = false;
  // Not stored: the clusters that the source was restored from, whose reports this one replaces.
  std::vector<std::string> replaces = {};
};

std::string EncodeSourceReport(const SourceReport& report);
// INVALID_ARGUMENT.
absl::StatusOr<SourceReport> DecodeSourceReport(absl::string_view text);

// Keeps a newer report of the same source instead. INVALID_ARGUMENT if the bucket has too many sources.
absl::Status StoreSourceReport(client::Client& client, SourceReport report);
// By bucket, without unreadable ones.
absl::StatusOr<std::vector<SourceReport>> ReadSourceReports(client::Client& client,
                                                            client::Cancellation* cancel);
// Returns how many there were.
absl::StatusOr<uint32_t> RemoveSourceReports(client::Client& client,
                                             absl::FunctionRef<bool(const SourceReport&)> selects);

// Whether `replicate promote` has run since the last demotion.
absl::StatusOr<bool> IsPromotedCopy(client::Client& client, client::Cancellation* cancel);

}  // namespace ballast::s3
