// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace ballast::standalone {

// For a process that has begun to stop. If that takes long and one of the directories does not
// respond, ends the process with `exit_code`, or restarts it for kRestartExitCode. The store is safe
// against that at any point, as it is against a crash.
void StartStopWatchdog(std::vector<std::string> directories, int exit_code);

}  // namespace ballast::standalone
