// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/admin/switchover/state.h"

// The steps of a switch in this store (docs/internals/protocols/switch.md).

namespace ballast::admin::switchover {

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

}  // namespace ballast::admin::switchover
