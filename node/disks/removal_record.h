// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "common/env/file_system.h"

// Distinguishes a node whose removal has moved all its data from one that was locked out with it
// (docs/internals/formats/security_directory.md). The Helm chart drops only a pod whose log has
// the event ballastd.removal_complete.

namespace ballast::standalone {

// For a node that was drained and then locked out. Logs the event, and records it where possible.
void RecordCompleteRemoval(FileSystem& fs, const std::vector<std::string>& disks);

// Requires: that node's store has stopped, or it would write the keys again. Logs what fails.
void EraseKeysAfterRemoval(FileSystem& fs, const std::vector<std::string>& disks);

// Logs the event again if it was recorded for the node with this certificate.
void LogIfRemovalIsComplete(FileSystem& fs, const std::vector<std::string>& disks,
                            const std::string& certificate);

}  // namespace ballast::standalone
