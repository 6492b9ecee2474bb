// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"

// What ballastd checks before it changes anything in the directories that it is given.

namespace ballast::standalone {

// FAILED_PRECONDITION if something that Ballast did not create has one of the names that Ballast uses.
absl::Status CheckNotForeign(const std::string& disk);

// FAILED_PRECONDITION, with the remedy, if this process may not write to the directory or create it.
absl::Status CheckMayWrite(const std::string& disk);

// FAILED_PRECONDITION if the device of a new directory suggests a wrong path or a missing mount. `disks` has
// a disk of the store for each of its devices.
absl::Status CheckDeviceIsNew(FileSystem& fs, const std::string& path,
                              const std::map<uint64_t, std::string>& disks);

// Makes sure that this process can use the store's files, and leaves none that their owner cannot use. Root
// switches to the owner, if all files have the same. Returns a note for the operator, or "".
//   FAILED_PRECONDITION   a file belongs to another user, and this one may not use it
absl::StatusOr<std::string> AssumeOwnership(const std::vector<std::string>& disks);

}  // namespace ballast::standalone
