// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace ballast::standalone {

// Required before the process starts a thread.
void PrepareForcedRestart();

// RestartProcess for a process whose threads may wait for a disk, with `variable` (NAME=VALUE) added
// to the environment. An exec would wait for a thread that the kernel cannot interrupt. In that case
// the program runs as a child, and this process only passes on signals and the exit status.
[[noreturn]] void ForceRestart(std::string variable);

// For a process that has begun to stop. If that takes long and one of the directories does not
// respond, ends the process with `exit_code`, or restarts it for kRestartExitCode. The store is safe
// against that at any point, as it is against a crash.
void StartStopWatchdog(std::vector<std::string> directories, int exit_code);

}  // namespace ballast::standalone
