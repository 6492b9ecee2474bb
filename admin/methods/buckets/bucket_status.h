// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/reports/event_report.h"
#include "client/health/findings.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::admin {

// Adds snapshots and replication, or as much of them as can be read within `timeout`. A leader that has just lost
// its majority responds to no read, and the health of the store must be reported anyway.
void AddBucketStatus(Call& call, absl::Duration timeout, api::GetStatusResponse& response);

// Runs `run` with a call that is cancelled after `timeout`; not at all if no thread can be started.
void RunBriefly(Call& call, absl::Duration timeout, absl::FunctionRef<void(Call&)> run);

// Sets GetStatusResponse.snapshots.
absl::Status AddSnapshotStatus(Call& call, api::GetStatusResponse& status);

// The EVENT_BACKLOG findings of the groups that respond.
client::Findings FindEventBacklogs(client::Client& client, const client::CallControl& control);

}  // namespace ballast::admin
