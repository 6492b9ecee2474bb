// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <tuple>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"

namespace ballast::master {

// Why a bundle is to be drained, most urgent first.
enum class DrainReason : uint8_t {
  kUnsafe,   // its parity cannot be relied on, or it is draining already
  kProfile,  // a member wants another profile
  kRefill,   // it is loose, and a member can join a tight one
  kDeadMembers,
  kCostlierProfile,  // like kProfile, and that takes more space
  kStalled,          // an earlier drain did not finish
};

// The bundles to drain, each named by its first parity chunk. Pure; not thread-safe.
class BundleDrainQueue {
 public:
  struct Drain {
    DrainReason reason = DrainReason::kUnsafe;
    uint8_t live_members = 0;
    SteadyTime since;
    ChunkHandle bundle;

    friend bool operator<(const Drain& a, const Drain& b) {
      return std::tie(a.reason, a.live_members, a.since, a.bundle) <
             std::tie(b.reason, b.live_members, b.since, b.bundle);
    }
  };

  // Does nothing if the bundle was taken, or is queued with at least this urgency.
  void Add(const Drain& drain);
  void Remove(ChunkHandle bundle);
  void RemoveShard(ShardId shard);
  // The most urgent one that is due. Among equally urgent ones, only the oldest is examined. It counts as
  // contained until Remove. Routine drains may never end, and the removal of a disk may wait for those
  // behind them, so these get every fourth turn.
  std::optional<Drain> Take(absl::FunctionRef<bool(const Drain&)> is_due);

  bool empty() const { return all_.empty(); }
  // Whether all are for refills and dead members, which ordinary writes and deletes cause.
  bool all_routine() const { return unusual_ == 0; }
  bool Contains(ChunkHandle bundle) const { return all_.contains(bundle); }
  bool ContainsShard(ShardId shard) const;

 private:
  std::optional<Drain> FirstDue(DrainReason from,
                                absl::FunctionRef<bool(const Drain&)> is_due) const;

  absl::btree_map<ChunkHandle, Drain> all_;
  absl::btree_set<Drain> waiting_;
  size_t unusual_ = 0;
  size_t routine_in_a_row_ = 0;
};

}  // namespace ballast::master
