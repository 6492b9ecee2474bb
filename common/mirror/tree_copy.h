// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/mirror/record.h"

namespace ballast::mirror {

// Copies the mirrored directories from one disk to another while they are being written.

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

// Keeps a stale copy of the metadata until its replacement is complete
// (common/mirror/FORMATS.md).
//
// From KeepCopy to ReleaseCopy, a disk has the whole old copy or the whole new one once SettleCopy
// has run, wherever a crash or an error has interrupted these functions. All are durable on return.

// Protects the disk's copy, which has all writes up to the end of `epoch` (0: unknown).
absl::Status KeepCopy(FileSystem& fs, const std::string& disk, uint64_t epoch);
// The same for a disk that is about to become a witness, unless it is one or has no metadata.
absl::Status KeepCopyIfAny(FileSystem& fs, const Finding& found);
// The epoch that KeepCopy was given; none if the disk keeps no copy.
absl::StatusOr<std::optional<uint64_t>> KeptEpoch(FileSystem& fs, const std::string& disk);
// Ends the protection, if any. Requires: the copy is current now, or others have replaced it.
absl::Status ReleaseCopy(FileSystem& fs, const std::string& disk);

// Prepares the witness `to` for a new copy, and returns the first pass.
absl::StatusOr<CopyPass> BeginCopy(FileSystem& fs, const std::string& from, const std::string& to);
// After the last pass: verifies the new copy and puts it in the place of the kept one, if any.
absl::Status FinishCopy(FileSystem& fs, const CopyPass& pass);
// Completes or undoes an interrupted replacement, and frees the space of what it has left.
absl::Status SettleCopy(FileSystem& fs, const std::string& disk);

// An estimate of how much of MeasureCopy(from) needs no free space beside the copy that `to` keeps.
uint64_t MeasureReusable(FileSystem& fs, const std::string& from, const std::string& to);

}  // namespace ballast::mirror
