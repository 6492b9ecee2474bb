// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "common/mirror/lineage.h"
#include "common/mirror/tree_copy.h"

// Keeps a stale copy of the metadata until its replacement is complete
// (docs/internals/formats/mirror.md).
//
// From KeepCopy to ReleaseCopy, a disk has the whole old copy or the whole new one once SettleCopy
// has run, wherever a crash or an error has interrupted these functions. All are durable on return.

namespace ballast::mirror {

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
