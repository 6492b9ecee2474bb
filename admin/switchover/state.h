// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "admin/standby/progress.h"
#include "admin/switchover/plan.h"
#include "common/base/steady_time.h"

// This store's recorded state in a switch.

namespace ballast::admin::switchover {

using Report = Stream<api::SwitchProgress>;

// Empty if there is none. DATA_LOSS.
absl::StatusOr<Record> ReadRecord(client::Client& client, client::Cancellation* cancel);
absl::StatusOr<api::SwitchState> ReadState(Call& call, const api::GetSwitchStateRequest& request);
// Absent if the destination has no rule for all buckets.
absl::StatusOr<std::optional<api::SwitchRule>> ReadRule(Call& call, const std::string& destination);

// The exclusive right to change the record and the fence. For one thread.
struct Session {
  Call& call;
  Report report;
  standby::Lease lease;
  Record record = {};
  SteadyTime reported = {};

  // Makes `record` durable. UNAVAILABLE if the right was lost.
  absl::Status Save();
  // Long work calls it often: it keeps the right and the caller's connection. CANCELLED.
  absl::Status KeepAlive();
};

// Saves the record if `work` succeeds. Its writes pass the fence. ABORTED if the record has another revision.
absl::Status WithSession(Call& call, uint64_t revision, Report report,
                         absl::FunctionRef<absl::Status(Session&)> work);

absl::Status Warn(Report report, const std::string& text);

void AddSwitchFindings(Call& call, api::GetStatusResponse& status);

}  // namespace ballast::admin::switchover
