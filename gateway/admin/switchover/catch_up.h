// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gateway/admin/switchover/state.h"

// Bringing the peer up to date. FAILED_PRECONDITION if the copy is incomplete, and waiting would not help.

namespace ballast::admin::switchover {

// Changes nothing. It compares the listings of both stores.
absl::Status CheckCopy(Call& call, const std::string& destination, Report report);

// Waits for the changes before this call, and returns false if that takes longer than `limit`.
absl::StatusOr<bool> AwaitChanges(Session& session, absl::Duration limit);

// Also sends the deletions that no rule has recorded.
absl::Status CatchUp(Session& session, const StepRequest& request);

}  // namespace ballast::admin::switchover
