// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "importer/backup/disk_survey.h"

namespace ballast::backup {

// Replaces the metadata of `disks` by the group directories that `build` creates in a staging
// directory on `home`, one of the disks. Returns the directories that hold what was moved aside.
//
// After a crash at any step, the disks have the old metadata, or the new, or kRestoreMarker on
// `home`; repeating the call completes the work. Nothing but the staging directory is deleted.
absl::StatusOr<std::vector<std::string>> InstallMetadata(
    FileSystem& fs, const std::vector<Disk>& disks, const std::string& home,
    absl::FunctionRef<absl::Status(const std::string& staging)> build);

// Moves the entries `names` of `disk` into a new directory there, whose name is `prefix` and a number, and returns
// its path. With `resumes`, it continues to fill the latest such directory if that has none of the names.
absl::StatusOr<std::string> MoveAside(FileSystem& fs, const std::string& disk,
                                      const std::vector<std::string>& names,
                                      const std::string& prefix, bool resumes);

// Where a store's files are on a disk that an operator names. MinIO's buckets are the top-level
// directories of its disks, and may have the names of Ballast's own entries.

// No bucket can have this name.
inline constexpr char kNestedStoreName[] = ".ballast";
inline constexpr char kMinioSystemName[] = ".minio.sys";

// True if MinIO has used the directory.
bool HasMinioData(const std::string& disk);

// DISK/.ballast if that exists, or if the disk is MinIO's and no earlier release has put a store
// directly on it; otherwise `disk`. Changes nothing, and is idempotent.
std::string StoreDirectory(const std::string& disk);

// DISK for DISK/.ballast; empty for any other directory.
std::string EnclosingDisk(const std::string& directory);

}  // namespace ballast::backup
