// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cancellation.h"
#include "client/client.h"

namespace ballast::s3::console {

// Runs a subcommand of `ballast` in this process, on this thread, and returns the response of
// POST /api/command. The process's environment has no effect on it. `input` is its standard input.
absl::StatusOr<std::string> RunInProcess(const std::vector<std::string>& command_line,
                                         std::string input, client::Client& client,
                                         client::Cancellation& cancel);

}  // namespace ballast::s3::console
