// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/mirror/record.h"

// Finds the directories that hold metadata and no chunks (docs/operations/disks.md#metadata-on-ssds). Only reads.
// All paths are absolute.

namespace ballast::mirror {

inline constexpr size_t kMetadataDirectoriesMax = 8;

struct MetadataDirectory {
  Place place;                // as last recorded, but with the use that it has from now on
  absl::Status problem = {};  // it is not used at all; only if place.use == kMetadata

  bool is_new() const { return place.mount.empty(); }
};

// The directories for a start on the data disks `disks`: the `named` ones, or without that list those
// that the store has, and the former ones that are still to be emptied.
//   INVALID_ARGUMENT      too many, or one is named twice or is among `disks`
//   FAILED_PRECONDITION   one holds chunks or another store's metadata, or is new and unusable; or one
//                         is missing and `degraded` is not set; or `disks` are a copy of a store that
//                         is still at its paths, and there is no list
// With `allows_missing`, the caller decides about a missing directory that the store keeps.
absl::StatusOr<std::vector<MetadataDirectory>> ChooseMetadataDirectories(
    FileSystem& fs, const std::vector<std::string>& disks,
    const std::optional<std::vector<std::string>>& named, bool degraded,
    bool allows_missing = false);

// Whether the directory that `record` lists at this place can be used now; an empty one can.
//   NOT_FOUND             it does not exist, or its file system is not mounted
//   FAILED_PRECONDITION   it holds chunks or another store's metadata
//   or the error of reading it
absl::Status CheckMetadataDirectory(FileSystem& fs, const Place& place, const Record& record);

}  // namespace ballast::mirror
