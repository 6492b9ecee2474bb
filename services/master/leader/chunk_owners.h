// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "common/types/ids.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

struct ChunkOwner {
  std::string key;
  uint64_t version_id = 0;  // 0: the null version
};

// The objects that these chunks or fragments belong to. There is no index, so it scans their shards,
// and gives up after a bounded number of records. Chunks of unfinished uploads and of deleted objects
// have no owner.
std::map<ChunkHandle, ChunkOwner> FindChunkOwners(const MasterMachine& machine,
                                                  const std::set<ChunkHandle>& handles);

}  // namespace ballast::master
