// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/base/steady_time.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/maintenance/erasure/bundle_planner.h"
#include "services/master/maintenance/shard_cursor.h"

namespace ballast::master {

// Tells a BundlePlanner about small chunks and bundles: those that have changed, and all in the shards that it is
// told to scan. If a shard's counters show that all its objects have the store's protection, a scan reads only
// what is in memory. Changes that the planner has no room for are found by a later scan.
//
// Pure; not thread-safe.
class BundleFinder {
 public:
  struct World {
    const MasterMachine& machine;
    const ProtectionPolicy& policy;
    BundlePlanner& planner;
    uint64_t registry_version = 0;
    SteadyTime now;
  };

  // A shard that is being scanned is scanned again afterwards.
  void Scan(ShardId shard) { queued_.insert(shard); }
  void NoteObject(ShardId shard, absl::string_view key, Generation generation);
  void NoteBundle(ShardId shard, const Bundle& bundle) { bundles_.emplace_back(shard, bundle); }

  // Examines about `visits_max` each of bundles, objects and scanned records. True if it could do more now.
  bool Step(const World& world, size_t visits_max);

  bool has_noted_bundles() const { return !bundles_.empty(); }
  bool IsScanning(ShardId shard) const {
    return queued_.contains(shard) || (scan_.has_value() && scan_->shard == shard);
  }
  bool idle() const {
    return objects_.empty() && bundles_.empty() && queued_.empty() && !scan_.has_value();
  }

 private:
  struct Noted {
    ShardId shard;
    std::string key;
    Generation generation;
  };
  struct Position {
    ShardId shard;
    bool uniform = false;
    ShardCursor entries = {};  // the chunks follow
    uint64_t next_sequence = 0;
    uint64_t end_sequence = 0;  // if uniform
    absl::btree_set<uint64_t> excluded =
        {};  // if uniform: the small chunks of deleted objects and uploads
  };

  void ExamineNotedBundle(const World& world, const Shard& shard, const Bundle& noted);
  void BeginScan(const World& world);
  void ScanEntries(const World& world, const Shard& shard, size_t& visits_left);
  void ScanChunks(const World& world, const Shard& shard, size_t& visits_left);

  std::deque<Noted> objects_;
  std::deque<std::pair<ShardId, Bundle>> bundles_;
  std::set<ShardId> queued_;
  ShardId next_;  // shards take turns
  std::optional<Position> scan_;
};

// How many bundles may be formed or drained at once. While there are clients, the work is done in batches of about a
// quarter of a second. A batch's speed shows what the store can do, and the pause after it grows with the
// clients' share of that, to 15 times the batch. Pure; not thread-safe.
class BundlePace {
 public:
  static constexpr size_t kInFlightMax = 64;

  // `next_by`: if clients continue, further requests of this kind will be known by then.
  void OnRequests(uint64_t count, SteadyTime next_by);
  // Call it at every tick.
  void Tick(SteadyTime now);

  // How many may begin now. Call it whenever some have ended. `yielding`, 0..1, scales the pauses.
  size_t Allowance(size_t in_flight, double yielding, SteadyTime now);
  void OnBegun(SteadyTime now) {
    batch_began_ = now;
    ++begun_;
  }

 private:
  uint64_t uncounted_ = 0;
  SteadyTime counted_at_;
  SteadyTime clients_until_;
  double requests_per_second_ = 0;
  size_t begun_ = 0;  // in the running batch
  SteadyTime batch_began_;
  SteadyTime next_batch_;
  size_t batch_size_ = 4;
};

}  // namespace ballast::master
