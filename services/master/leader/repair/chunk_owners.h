// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "common/types/ids.h"
#include "services/master/maintenance/shard_cursor.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

struct ChunkOwner {
  std::string key;
  uint64_t version_id = 0;  // 0: the null version
};

using ChunkOwners = std::map<ChunkHandle, ChunkOwner>;

// Finds the objects that chunks or fragments belong to. There is no index, so it scans their shards in
// slices, and gives up after a bounded number of records. Chunks of unfinished uploads and of deleted
// objects have no owner, and an object that changes between two slices may be missed.
//
// Concurrency: none.
class ChunkOwnerSearch {
 public:
  explicit ChunkOwnerSearch(const std::set<ChunkHandle>& handles);

  // Visits about `visits_max` objects and chunks. False: the search has ended.
  bool Step(const MasterMachine& machine, uint64_t visits_max);

  const ChunkOwners& owners() const { return owners_; }

 private:
  // Returns its cost for the cursor.
  size_t Visit(const Shard& shard, const ObjectRecord& object);

  std::map<ShardId, std::set<uint64_t>> wanted_;  // the first is being scanned
  ShardCursor cursor_;
  uint64_t visits_ = 0;
  ChunkOwners owners_;
};

}  // namespace ballast::master
