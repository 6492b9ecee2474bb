// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"

namespace ballast::hold {

inline constexpr char kAfterHoldName[] = "after-hold";

// Returns a directory that no process uses to its state at the start of the hold `name`, and discards
// its holds. Newer files are moved to DIRECTORY/after-hold. Durable on return. After a failure or a crash
// the hold is still listed as active, and another call completes the work.
absl::Status RollBack(const std::string& directory, const std::string& name);

}  // namespace ballast::hold
