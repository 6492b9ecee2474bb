// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"

namespace ballast::standalone {

// What a directory loses when it leaves its store. All functions are repeatable, and durable on return.

// Overwrites each file below `path` with zeros, and then removes the tree. OK if there is none. Symbolic
// links are not followed, and a file that has another name is not overwritten.
absl::Status EraseTree(FileSystem& fs, const std::string& path);

// Erases the disk's keys, also those that a restore or a hold has moved aside, and its backups.
absl::Status EraseKeysAndBackups(FileSystem& fs, const std::string& disk);

// Distinguishes a node whose removal has moved all its data from one that was locked out with it
// (common/security/FORMATS.md). The Helm chart drops only a pod whose log has
// the event ballastd.removal_complete.

// For a node that was drained and then locked out. Logs the event, and records it where possible.
void RecordCompleteRemoval(FileSystem& fs, const std::vector<std::string>& disks);

// Requires: that node's store has stopped, or it would write the keys again. Logs what fails.
void EraseKeysAfterRemoval(FileSystem& fs, const std::vector<std::string>& disks);

// Logs the event again if it was recorded for the node with this certificate.
void LogIfRemovalIsComplete(FileSystem& fs, const std::vector<std::string>& disks,
                            const std::string& certificate);

}  // namespace ballast::standalone
