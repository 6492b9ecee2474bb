// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"

// Copies the mirrored directories from one disk to another while they are being written.

namespace ballast::mirror {

struct ByteRange {
  uint64_t begin = 0;
  uint64_t end = UINT64_MAX;
};
// What was written since the previous pass, by path relative to the disk.
using Changes = std::map<std::string, ByteRange>;

struct CopyPass {
  std::string from;
  std::string to;
  Changes changes;
  // Writers are paused. Only this pass copies the identities, without which no program opens a copy.
  bool last = false;
  // `to` keeps a stale copy, so the files go to their StagedPath. There, an empty file stands for a
  // table that is identical in the stale copy.
  bool staged = false;

  // Where the file with this path, relative to the disk, is copied to.
  std::string Target(const std::string& path) const;
};

// Copies new files and changed ranges, and removes files that the source no longer has. Durable on
// return. Returns the bytes read. CANCELLED soon after `stop` is set.
absl::StatusOr<uint64_t> RunCopyPass(FileSystem& fs, const CopyPass& pass,
                                     const std::atomic<bool>& stop);

// NOT_FOUND if `disk` lacks a log segment or snapshot file that `other` has.
absl::Status CheckHasFilesOf(FileSystem& fs, const std::string& disk, const std::string& other);

// Removes the mirrored directories, identities first. FAILED_PRECONDITION, and no change, while the
// copy is kept (copy_replacement.h).
absl::Status RemoveCopy(FileSystem& fs, const std::string& disk);

// Completes or undoes an interrupted Mirror::ReplaceMaster on this disk, and removes what it left.
absl::Status SettleMaster(FileSystem& fs, const std::string& disk);

// The sum of the lengths of the mirrored files.
uint64_t MeasureCopy(FileSystem& fs, const std::string& disk);

// Creates the directory durably if it is missing.
absl::Status EnsureDirectory(FileSystem& fs, const std::string& path);

}  // namespace ballast::mirror
