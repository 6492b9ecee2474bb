// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/env/file_system.h"

// What a directory loses when it leaves its store. All functions are repeatable, and durable on return.

namespace ballast::standalone {

// Overwrites each file below `path` with zeros, and then removes the tree. OK if there is none. Symbolic
// links are not followed, and a file that has another name is not overwritten.
absl::Status EraseTree(FileSystem& fs, const std::string& path);

// Erases the disk's keys, also those that a restore or a hold has moved aside, and its backups.
absl::Status EraseKeysAndBackups(FileSystem& fs, const std::string& disk);

// Erases the sealing keys and the backups. The credentials stay, which the cluster has revoked and by
// which a later start knows that.
absl::Status EraseKeysOfRemovedNode(FileSystem& fs, const std::string& disk);

}  // namespace ballast::standalone
