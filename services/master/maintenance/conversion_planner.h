// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/master/fleet/protection_policy.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// A chunk that is not stored as the policy says.
struct MisstoredChunk {
  ChunkHandle handle;
  ErasureProfile profile;        // that it should have
  uint32_t wanted_replicas = 0;  // from which that follows
};

// Finds the chunks to convert, and the objects whose replicas do not follow their bucket's protection.
// It reads the objects, versions, drafts and deleted objects of the shards that it is told to scan, and single
// objects that have changed. A shard whose counters show that all is in order costs constant time.
//
// Pure; not thread-safe. What changes during a scan may be found twice.
class ConversionPlanner {
 public:
  struct Findings {
    std::vector<MisstoredChunk> chunks;
    std::vector<mlog::Command> commands;  // once applied, their objects are examined again
  };
  struct World {
    const MasterMachine& machine;
    const ProtectionPolicy& policy;
    uint64_t registry_version = 0;
  };

  // A shard that is being scanned is scanned again afterwards.
  void Scan(ShardId shard) { queued_.insert(shard); }
  void NoteObject(ShardId shard, absl::string_view key, Generation generation);

  // Examines about `visits_max` objects and chunks.
  Findings Step(const World& world, size_t visits_max);

  bool idle() const { return noted_.empty() && shards_left() == 0; }
  size_t shards_left() const { return queued_.size() + (scan_.has_value() ? 1 : 0); }

 private:
  struct Noted {
    ShardId shard;
    std::string key;
    Generation generation;
  };
  enum class Table { kObjects, kVersions, kDeleted };
  struct Position {
    ShardId shard;
    Table table = Table::kObjects;
    std::string after = {};
    DoomedList::Position next_deleted = {};
  };

  // False when the shard has been read to its end.
  bool ContinueScan(const World& world, const Shard& shard, size_t& visits_left, Findings& found);

  std::deque<Noted> noted_;
  std::set<ShardId> queued_;
  ShardId next_;  // shards take turns, so that one which is queued again and again delays no other
  std::optional<Position> scan_;
};

}  // namespace ballast::master
