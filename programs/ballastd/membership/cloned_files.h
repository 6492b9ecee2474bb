// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"

// Moves what a clone has of its original to DISK/clone.before-join-N, so that it joins like an empty
// machine (programs/ballastd/FORMATS.md). Nothing is deleted. All changes are durable on return.

namespace ballast::standalone {

// Moves all of the store's entries. `directories` are the disks, then the metadata directories.
//   FAILED_PRECONDITION   a process uses one of them; nothing was changed
absl::Status SetCloneAside(FileSystem& fs, const std::vector<std::string>& directories);

// Whether SetCloneAside was interrupted. The directories must then not be used.
bool IsClonePending(FileSystem& fs, const std::vector<std::string>& directories);
// Completes an interrupted SetCloneAside, or reverts one that has moved nothing.
absl::Status ResumeCloneAside(FileSystem& fs, const std::vector<std::string>& directories);

// Moves only the chunk server, atomically. Errors: as SetCloneAside.
absl::Status SetClonedChunksAside(FileSystem& fs, const std::string& disk);

// Reminds the operator of the directories that these functions have left.
void NoteClonedFiles(FileSystem& fs, const std::vector<std::string>& directories,
                     std::vector<std::string>& notes);

}  // namespace ballast::standalone
