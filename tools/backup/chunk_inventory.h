// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <vector>

#include "common/types/ids.h"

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

}  // namespace ballast::backup
