// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/console/json_messages.h"

// Release 0.3's two ways to run a subcommand of `ballast`. Both block, and ignore this process's environment.

namespace ballast::s3::console {

// On this thread, with this process's credentials. `input` is its standard input.
absl::StatusOr<CommandOutput> RunInProcess(const std::vector<std::string>& command_line,
                                           std::string input, client::Client& client,
                                           client::Cancellation& cancel);

// With the program `ballast` in this program's directory. Credentials are process-wide, so only another
// process can use those of an administrator, which a node gives to the store's user.
absl::StatusOr<CommandOutput> RunInChild(const std::vector<std::string>& command_line,
                                         const std::string& cluster, client::Cancellation& cancel);

}  // namespace ballast::s3::console
