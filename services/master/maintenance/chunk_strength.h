// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "services/master/fleet/fleet.h"
#include "services/master/metadata/shard.h"

namespace ballast::master {

// The fewest servers, devices and zones whose loss destroys one of some chunks.
struct Strength {
  int copies = ChunkRecord::kSlots;
  int devices = ChunkRecord::kSlots;
  int zones = ChunkRecord::kSlots;
  bool below_wanted = false;

  void LimitTo(const Strength& other);
  friend auto operator<=>(const Strength&, const Strength&) = default;
};

// Measures the chunks of one shard. Valid while neither the shard nor the fleet changes.
class StrengthMeter {
 public:
  // Replicas on `failed` servers do not count.
  StrengthMeter(const Shard& shard, Fleet& fleet, const std::set<ServerIndex>& failed)
      : shard_(shard), fleet_(fleet), failed_(failed) {}

  // Does not set below_wanted. Requires: the record is neither a fragment nor parity.
  Strength Measure(uint64_t sequence, const ChunkRecord& chunk);
  // The copies that a chunk needs. A complete stripe or bundle of the profile `goal` lacks none,
  // whatever its parity. Without a goal, that is the profile that it has.
  int CopiesNeeded(uint64_t sequence, const ChunkRecord& chunk, uint32_t wanted,
                   std::optional<ErasureProfile> goal) const;

 private:
  struct Holder {
    ReplicaHolder state;
    uint64_t device = 0;
    uint32_t zone = 0;
  };
  const Holder& HolderOf(ServerIndex server);

  const Shard& shard_;
  Fleet& fleet_;
  const std::set<ServerIndex>& failed_;
  std::vector<std::optional<Holder>> holders_;  // by server index
};

}  // namespace ballast::master
