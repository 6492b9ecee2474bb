// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "programs/ballast/command.h"

#include "absl/status/status.h"
#include "programs/ballast/cli_options.h"

namespace ballast::client {

// Runs a subcommand about objects for a command with an endpoint. `options` are the command's, and
// `direct` is the subcommand's code for a cluster.
absl::Status RunAtEndpoint(Command& command, CliOptions& options, const VerbCode& direct);

}  // namespace ballast::client
