// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "programs/ballast/command.h"

namespace ballast::client {

// `ballast ls`.
absl::Status RunLs(Command& command);

}  // namespace ballast::client
