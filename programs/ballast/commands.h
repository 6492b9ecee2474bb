// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/public/cancellation.h"
#include "programs/ballast/cli_options.h"

namespace ballast::client {

// Does what one invocation asks for: results to standard output, notes and errors to standard
// error. Returns the exit status: 0 done, 1 failed, 130 interrupted by `cancel`.
int RunCommand(const CliParse& parse, Cancellation& cancel);

}  // namespace ballast::client
