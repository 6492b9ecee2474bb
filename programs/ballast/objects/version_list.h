// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "programs/ballast/command.h"

namespace ballast::client {

// `ballast ls --versions`.
absl::Status ListVersions(Command& command);

}  // namespace ballast::client
