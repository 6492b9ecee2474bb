// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "admin/switchover/state.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"

namespace ballast::admin::switchover {

// The steps of a switch in this store (docs/design/replication.md#switching-stores).

// After any failure, the plan repeats the step. FAILED_PRECONDITION if the phase does not allow it.
// OUT_OF_RANGE if STEP_RELEASE ran out of time; the store then accepts writes.
absl::Status RunStep(Call& call, const StepRequest& request, Report report);

// PromoteCopy, with its response as progress.
absl::StatusOr<api::SwitchProgress> PromoteHere(Call& call, bool dry_run);

// Stops accepting writes if the destination has taken over from this store. `patience` ends only the
// question, and `cancel` what follows from its answer.
absl::Status YieldIfReplaced(client::Client& client, const std::string& destination,
                             client::Cancellation& patience, client::Cancellation& cancel);

// Lifts the fence that a finished switch or a takeover elsewhere has left.
absl::Status OpenAfterPromotion(Call& call);

// Bringing the peer up to date. FAILED_PRECONDITION if the copy is incomplete, and waiting would not help.

// Changes nothing. It compares the listings of both stores.
absl::Status CheckCopy(Call& call, const std::string& destination, Report report);

// Waits for the changes before this call, and returns false if that takes longer than `limit`.
absl::StatusOr<bool> AwaitChanges(Session& session, absl::Duration limit);

// Also sends the deletions that no rule has recorded.
absl::Status CatchUp(Session& session, const StepRequest& request);

// Runs the remaining steps of kSwitch or kReturn in both stores. If a switch fails before the writes are handed
// over, it is cancelled. After any other failure, the same request continues.
absl::Status Coordinate(Call& call, const std::string& command, const api::SwitchOptions& options,
                        Report report);

// Makes this store accept the writes, without its source. The same request continues an interrupted one.
absl::Status TakeOver(Call& call, const api::TakeOverRequest& request, Report report);

}  // namespace ballast::admin::switchover
