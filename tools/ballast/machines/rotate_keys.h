// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "tools/ballast/command.h"

namespace ballast::client {

struct RotateOptions {
  bool force = false;  // do not wait for the credentials of clients and administrators
  bool step = false;   // stop when the servers have completed one more phase
};

// `ballast secure --rotate`: begins a rotation or continues the one in progress, and prints the result. If
// the command uses a credentials directory, it renews that too.
absl::Status RunKeyRotation(Command& command, const RotateOptions& options);

}  // namespace ballast::client
