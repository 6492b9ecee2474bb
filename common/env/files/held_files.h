// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>

namespace ballast {

// Set while a backup program copies the files of this process (programs/ballastd/hold/holding_file_system.h).
// Removing a file then frees no space, and a file may have a second name that needs its content.
inline std::atomic<bool> files_are_held{false};

}  // namespace ballast
