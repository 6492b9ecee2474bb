// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"

// An empty file in a server's directory, which every format creates. Only a directory without it can
// belong to an open cluster of an earlier release (docs/operations/security.md).

namespace ballast {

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
