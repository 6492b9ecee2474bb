// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"

// Replaces a member's damaged snapshot, and with it its database, by another member's. The member
// keeps its log, so it forgets no vote and no entry, and needs no leader. `directory` is the member's
// (member_folder.h). All functions block.

namespace ballast {

// OK if the identity, the log and the voter record can be read. Requires: the log is not open.
absl::Status CheckLogIntact(FileSystem& fs, const std::string& directory);

// True if the member has to be admitted before it takes part (voter_entry.h).
bool AwaitsAdmission(FileSystem& fs, const std::string& directory);

// Downloads and verifies a snapshot of the first of `peers` that has an intact one. The log may be
// open. UNAVAILABLE: none has.
absl::Status DownloadSnapshot(FileSystem& fs, const std::string& directory,
                              const std::vector<std::string>& peers, const std::atomic<bool>& stop);

// Puts the download in place of the member's snapshots. Requires: the log is not open. Repeat it
// after a crash.
//   NOT_FOUND     there is no complete download
//   UNAVAILABLE   it ends before the log begins, and was removed
absl::Status InstallDownloadedSnapshot(FileSystem& fs, const std::string& directory);

// Records that the member cannot run until a download is installed.
absl::Status RequireNewSnapshot(FileSystem& fs, const std::string& directory);
bool RequiresNewSnapshot(FileSystem& fs, const std::string& directory);

}  // namespace ballast
