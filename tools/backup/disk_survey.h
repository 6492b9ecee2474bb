// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/backup/backup_file.h"
#include "common/env/file_system.h"
#include "tools/backup/chunk_inventory.h"

namespace ballast::backup {

// Exists on a disk while its metadata is being replaced; ballastd refuses to start on such a disk.
inline constexpr char kRestoreMarker[] = "restoring";

// "shardctl" for group 0, "master" for group 1, then "master-2" and so on.
std::string GroupDirectoryName(uint32_t group);

struct Disk {
  std::string path;
  std::string server_id;              // empty: no chunk server, or its identity is damaged
  std::vector<std::string> replaced;  // names that a restore moves aside
  bool has_metadata = false;          // a controller or master directory is among them
  bool interrupted = false;           // has kRestoreMarker
};

struct DiskSurvey {
  std::vector<Disk> disks;
  ChunkInventory chunks;
  uint64_t highest_fence = 0;  // configuration part, over all shards
  std::vector<std::unique_ptr<FileLock>> locks;
  std::string cluster_id = {};
};

// Reads what the disks hold. With `lock`, no server can start on them while the result lives.
// Changes nothing but for creating lock files.
//   FAILED_PRECONDITION   a disk is in use, or belongs to another store than the backup
absl::StatusOr<DiskSurvey> SurveyDisks(FileSystem& fs, const std::vector<std::string>& paths,
                                       const format::Header& backup, bool lock);

}  // namespace ballast::backup
