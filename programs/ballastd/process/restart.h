// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <istream>
#include <string>
#include <vector>

namespace ballast::standalone {

// With RequestStop: main stops the store in order, and then calls RestartProcess.
inline constexpr int kRestartExitCode = 75;

// The words of `command_line`, each of which ends with a NUL, with an empty value for --recover.
std::vector<std::string> ArgumentsForRestart(std::istream& command_line);

// Runs this program again under the same process id, with the same arguments and an empty --recover.
// To the store it is a crash. Any thread may call it. Exits with status 1 if that fails.
[[noreturn]] void RestartProcess();

}  // namespace ballast::standalone
