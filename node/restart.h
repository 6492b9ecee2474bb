// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace ballast::standalone {

// With RequestStop: main stops the store in order, and then calls RestartProcess.
inline constexpr int kRestartExitCode = 75;

// Runs this program again under the same process id, with the same arguments and an empty --recover.
// To the store it is a crash. Any thread may call it. Exits with status 1 if that fails.
[[noreturn]] void RestartProcess();

}  // namespace ballast::standalone
