// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/env/files/file_system.h"

namespace ballast::chunkserver {

// Events since a ChunkStore was created.
struct StoreCounters {
  uint64_t reads = 0;   // calls of CountRead
  uint64_t writes = 0;  // chunks
  uint64_t written_bytes = 0;
  uint64_t write_errors = 0;
  // Chunks that became corrupt, because they were unreadable or had wrong bytes.
  uint64_t read_errors = 0;
  uint64_t checksum_errors = 0;
  uint64_t packed_deletes = 0;
  uint64_t packed_deleted_bytes = 0;  // of their records

  uint64_t requests() const { return reads + writes; }
};

// Chunks leave this many inodes for the metadata and for the files that a start or a delete replaces.
inline constexpr uint64_t kInodesLeftFree = 64;
inline constexpr char kOutOfInodesText[] = "the file system is out of inodes (see df -i)";

inline bool IsOutOfInodes(const SpaceInfo& space) { return space.free_files < kInodesLeftFree; }

}  // namespace ballast::chunkserver
