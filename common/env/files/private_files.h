// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"

namespace ballast {

// Removes all permissions of group and others from `path` and everything below it, for data that
// an earlier release wrote. Symbolic links below `path` are not followed.
//
// A directory is changed after its contents, and private subdirectories are not entered. An
// interrupted run therefore resumes at the next start, and later starts read one directory.
// Failures are logged once and otherwise ignored: a read-only disk can still serve its data.
void MakeTreePrivate(const std::string& path);

// For directories, what WriteFileAtomically is for files (tests/tidy/removals.md).

// Moves `next`, which is complete and durable, to `target`, and what was there to `former`. Deletes
// nothing, and is durable on return. After a crash `target` may be absent until the call is repeated;
// repeating a call that has finished changes nothing.
absl::Status ReplaceDirectory(FileSystem& fs, const std::string& next, const std::string& target,
                              const std::string& former);

// Removes a file, or a directory with its contents; OK if there is none. Does not follow symbolic
// links. Durable after SyncDir of the parent.
absl::Status RemoveTree(FileSystem& fs, const std::string& path);

// An empty file in a server's directory, which every format creates. Only a directory without it can
// belong to an open cluster of an earlier release (docs/operations/security.md).

inline constexpr char kClosedMarker[] = "closed";

// Also true if that cannot be determined, or if there is no such directory.
inline bool IsMarkedClosed(FileSystem& fs, const std::string& directory) {
  return fs.Exists(JoinPath(directory, kClosedMarker)).value_or(true) ||
         !fs.Exists(directory).value_or(false);
}

// Idempotent, and durable on return.
inline absl::Status MarkClosed(FileSystem& fs, const std::string& directory) {
  absl::Status status = fs.Open(JoinPath(directory, kClosedMarker), OpenMode::kCreate).status();
  return status.ok() ? fs.SyncDir(directory) : status;
}

}  // namespace ballast
