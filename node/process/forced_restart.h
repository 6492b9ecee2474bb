// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace ballast::standalone {

// Required before the process starts a thread.
void PrepareForcedRestart();

// RestartProcess for a process whose threads may wait for a disk, with `variable` (NAME=VALUE) added
// to the environment. An exec would wait for a thread that the kernel cannot interrupt. In that case
// the program runs as a child, and this process only passes on signals and the exit status.
[[noreturn]] void ForceRestart(std::string variable);

}  // namespace ballast::standalone
