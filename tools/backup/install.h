// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "tools/backup/disk_survey.h"

namespace ballast::backup {

// Replaces the metadata of `disks` by the group directories that `build` creates in a staging
// directory on `home`, one of the disks. Returns the directories that hold what was moved aside.
//
// After a crash at any step, the disks have the old metadata, or the new, or kRestoreMarker on
// `home`; repeating the call completes the work. Nothing but the staging directory is deleted.
absl::StatusOr<std::vector<std::string>> InstallMetadata(
    FileSystem& fs, const std::vector<Disk>& disks, const std::string& home,
    absl::FunctionRef<absl::Status(const std::string& staging)> build);

}  // namespace ballast::backup
