// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/env/file_system.h"
#include "services/chunkserver/core/container_format.h"
#include "services/master/maintenance/stripe_search.h"
#include "services/master/metadata/shard.h"
#include "tools/backup/disk_survey.h"

namespace ballast::backup {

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
