// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "absl/container/flat_hash_map.h"
#include "services/master/fleet/protection_policy.h"
#include "services/master/maintenance/chunk_strength.h"

namespace ballast::master {

// Infers the strength of a shard's objects from its chunk table and counters, without the database
// (CountCopiesRequest.summary). Concurrency: none.
class ChunkTally {
 public:
  using Counts = std::map<Strength, uint64_t>;

  ChunkTally(const Shard& shard, const ServerDirectory& directory, const ProtectionPolicy& policy);

  // Adds its work to `visits`. True: it has reached `visits_max` before the end.
  bool Step(const Shard& shard, StrengthMeter& meter, size_t& visits, size_t visits_max);
  // After the last step. None if that depends on which chunk belongs to which object.
  std::optional<Counts> Objects() const;

 private:
  void Exclude(const Run& run);
  void Count(uint64_t sequence, const ChunkRecord& chunk, StrengthMeter& meter);

  uint64_t objects_ = 0;  // that are not inline
  bool one_chunk_each_ = false;
  bool ambiguous_ = false;  // a record does not tell how many copies its object wants
  std::map<uint32_t, std::set<ErasureProfile>> goals_;  // that objects may have, by wanted replicas
  absl::flat_hash_map<uint64_t, uint64_t> excluded_;    // bits, by sequence / 64
  std::unique_ptr<DoomedCut> doomed_;                   // null: all of them are excluded
  uint64_t next_sequence_ = 0;
  Counts chunks_;
};

}  // namespace ballast::master
