// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"

// The file in which a ballastd remembers the disks that were added while it ran, so that a start or
// a restore with the earlier arguments finds them (common/mirror/FORMATS.md).

namespace ballast::backup {

inline constexpr char kAddedDisksName[] = "added-disks";

using AddedDisks = std::map<std::string, std::string>;  // the path, by the id of its chunk server

// What any of these disks lists. Unreadable files and lines are skipped.
AddedDisks ReadAddedDisks(FileSystem& fs, const std::vector<std::string>& disks);
// Durable on return. An empty list removes the file.
absl::Status WriteAddedDisks(FileSystem& fs, const std::string& disk, const AddedDisks& added);

// The listed paths that still hold their chunk server, except those of the servers on `named`.
// If `named` are copies, the disks of an original that still exists are left out too.
std::vector<std::string> FindAddedDisks(FileSystem& fs, const std::vector<std::string>& named);

}  // namespace ballast::backup
