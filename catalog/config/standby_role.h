// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/records/records.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"

namespace ballast::s3 {

// The record of this store's role in a switch (replication/FORMATS.md).

inline constexpr char kStandbyDirectory[] = "s3/standby";
inline constexpr char kRoleRecord[] = "role";

// Empty unless this store has handed its writes to another, and that can be read now.
inline nlohmann::json ReadStandbyRole(client::Client& client) {
  const auto record = client::Records(client, kStandbyDirectory).Read(kRoleRecord);
  nlohmann::json role = nlohmann::json::parse(record.ok() ? record->text : "", nullptr, false);
  return role.is_object() && role["phase"] == "PHASE_STANDBY" ? role : nlohmann::json::object();
}

// That store's cluster id; empty if there is none.
inline std::string ReadSuccessor(client::Client& client) {
  nlohmann::json role = ReadStandbyRole(client);
  return role["peer"].is_string() ? role["peer"].get<std::string>() : "";
}

// Whether --only-new may have kept such an object from that store, which then lacks it without having deleted it.
inline bool PredatesSuccessor(client::Client& client, uint64_t modified_unix_ms) {
  nlohmann::json role = ReadStandbyRole(client);
  return role["rule"].is_object() && role["rule"]["since_unix_ms"] > modified_unix_ms;
}

// A source whose copy has taken over has outdated objects and keys, so it refuses reads until its return
// (docs/design/replication.md#switching-stores). Thread-safe.

// Tells this process whether the store has been replaced. Call it before serving, and when that may
// have changed. Failure: that of Records::Read; the earlier knowledge then stays.
absl::Status RefreshReplaced(client::Client& client, client::Cancellation* cancel);

// StoreMoved if the store is replaced, unless `bucket` was excluded from the replication. It asks the cluster only
// if the last RefreshReplaced has found the store replaced.
absl::Status CheckNotReplaced(client::Client& client, absl::string_view bucket);

// What a copy knows of its sources (replication/FORMATS.md). Failure: the client's.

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
