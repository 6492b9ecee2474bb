// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/env/file_system.h"

namespace ballast::chunkserver {

// Chunks leave this many inodes for the metadata and for the files that a start or a delete replaces.
inline constexpr uint64_t kInodesLeftFree = 64;
inline constexpr char kOutOfInodesText[] = "the file system is out of inodes (see df -i)";

inline bool IsOutOfInodes(const SpaceInfo& space) { return space.free_files < kInodesLeftFree; }

}  // namespace ballast::chunkserver
