// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/backup/backup_file.h"
#include "common/env/files/file_system.h"
#include "common/types/ids.h"
#include "services/chunkserver/core/container_format.h"
#include "services/master/maintenance/erasure/stripe_search.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::backup {

// The chunks that a set of disks holds, in eight bytes each.
class ChunkInventory {
 public:
  void Add(const std::vector<ChunkHandle>& handles) {
    handles_.insert(handles_.end(), handles.begin(), handles.end());
    std::sort(handles_.begin(), handles_.end());
    handles_.erase(std::unique(handles_.begin(), handles_.end()), handles_.end());
  }

  // How many of the sequences (after, last] of a shard are present. Requires: after <= last.
  uint64_t Count(ShardId shard, uint64_t after, uint64_t last = ChunkHandle::kSequenceMax) const {
    return static_cast<uint64_t>(After(shard, last) - After(shard, after));
  }

  std::vector<ChunkHandle> OfShard(ShardId shard) const {
    return {After(shard, 0), After(shard, ChunkHandle::kSequenceMax)};
  }

  // 0 if the shard has no chunk.
  uint64_t HighestSequence(ShardId shard) const {
    return Count(shard, 0) == 0 ? 0
                                : std::prev(After(shard, ChunkHandle::kSequenceMax))->sequence();
  }

 private:
  std::vector<ChunkHandle>::const_iterator After(ShardId shard, uint64_t sequence) const {
    return std::upper_bound(handles_.begin(), handles_.end(), ChunkHandle(shard, sequence));
  }

  std::vector<ChunkHandle> handles_;  // ascending, unique
};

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

// Finds the chunks of a backup that the restored master will get from a stripe (stripe_search.h) or bundle
// (stray_bundles.h) that is newer than the backup. Reads nothing until a chunk is lost.
class ConvertedChunks {
 public:
  ConvertedChunks(FileSystem& fs, const DiskSurvey& survey) : fs_(fs), survey_(survey) {}

  // Which of the shard's `lost` chunks these are.
  std::set<uint64_t> Find(const master::Shard& shard,
                          const std::map<uint64_t, master::LostChunk>& lost);

 private:
  struct Packed {
    chunkserver::ContainerRecord record;
    size_t container = 0;  // in containers_
  };
  struct Unknown;

  void IndexContainers();
  // Reads what the disks hold of the shard beside the chunks that it knows.
  void ReadUnknown(const master::Shard& shard, Unknown& unknown);

  FileSystem& fs_;
  const DiskSurvey& survey_;
  std::vector<std::string> containers_;  // paths
  std::optional<std::map<ShardId, std::vector<Packed>>> packed_;
};

}  // namespace ballast::backup
