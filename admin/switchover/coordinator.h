// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "admin/switchover/state.h"

namespace ballast::admin::switchover {

// Runs the remaining steps of kSwitch or kReturn in both stores. If a switch fails before the writes are handed
// over, it is cancelled. After any other failure, the same request continues.
absl::Status Coordinate(Call& call, const std::string& command, const api::SwitchOptions& options,
                        Report report);

// Makes this store accept the writes, without its source. The same request continues an interrupted one.
absl::Status TakeOver(Call& call, const api::TakeOverRequest& request, Report report);

}  // namespace ballast::admin::switchover
