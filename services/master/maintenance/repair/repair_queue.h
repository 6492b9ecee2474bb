// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/repair/repair_planner.h"

namespace ballast::master {

// What lacks something, most urgent first. The order is that in which needs are offered.
enum class NeedClass : uint8_t {
  kOneLeft = 0,  // one replica is at hand, more are wanted
  kTwoLeft = 1,
  kMoreLeft = 2,
  kDrain = 3,     // on a server or in a bundle that is to be emptied
  kSpread = 4,    // in fewer zones than could be
  kDamaged = 5,   // a damaged replica beside those that are wanted
  kSurplus = 6,   // more replicas than wanted
  kRelocate = 7,  // outside the disks of its class
  kGather = 8,    // not in one copyset
};
inline constexpr size_t kNeedClasses = 9;

// Finds the chunks that lack something and offers them by urgency.
//
// It walks through all chunks, a bounded number a step, round and round, and sooner looks at those
// that were noted. A need is only ever a reason to look: whoever takes it assesses the chunk anew.
// Shards that are not settled are passed over: unknown is not lost. At most kNeedsMax
// chunks of a class are kept; what does not fit is found in a later round.
//
// Concurrency: none. Never fails. Nothing is kept of a chunk that lacks nothing.
class RepairQueue {
 public:
  static constexpr size_t kNeedsMax = 65536;

  // Of a whole round.
  struct Counts {
    uint64_t chunks = 0;
    uint64_t lost = 0;
    uint64_t expendable_lost = 0;   // not in `lost`
    uint64_t interrupted_lost = 0;  // likewise; of interrupted writes
    std::array<uint64_t, kStorageClasses> displaced_bytes{};
    std::array<uint64_t, kNeedClasses> needs{};
    uint64_t unsettled_shards = 0;
    // By server that drains: what still lies there, whatever else its chunks lack.
    struct Left {
      uint64_t chunks = 0;
      uint64_t bytes = 0;
      uint64_t damaged = 0;        // replicas beside these, which nothing is copied from
      uint64_t trimmed_bytes = 0;  // likewise, of those that await their deletion
    };
    std::map<ServerIndex, Left> draining;
    uint64_t bytes_short = 0;  // that copies for kOneLeft to kMoreLeft will write
  };

  // Something has happened that concerns many chunks: a new round begins with the next step, or,
  // if one that was begun so is under way, when that has ended. So news that never cease keep no
  // round from ending, nor the chunks at its end from being looked at.
  void BeginRound();
  // True between BeginRound and the end of a round that has begun since.
  bool fresh_round() const { return fresh_; }

  // Chunks to look at soon. Those beyond a bound are dropped: the walk finds them anyhow.
  void Note(absl::Span<const ChunkHandle> handles);

  // Looks at up to `examine_max` chunks. Returns how many it looked at.
  size_t Step(const ChunkWorld& world, size_t examine_max);

  enum class Verdict {
    kTaken,    // is being dealt with, or lacks nothing any more: forget it
    kBusy,     // could be dealt with but for limits: offer it again
    kBlocked,  // nothing can be done now: forget it until the next round
  };
  // Offers needs of the classes first..last in order, at most `offers_max`, and of one class no
  // more after `busy_max` were busy. In a class it goes on where it ended the last time, round and
  // round, so that those that wait for one slow server do not hide the others. True: there were
  // more, and not all of these were busy, so that it makes sense to go on soon.
  bool Offer(NeedClass first, NeedClass last, size_t offers_max, size_t busy_max,
             absl::FunctionRef<Verdict(ChunkHandle, NeedClass)> take);

  bool HasNeeds(NeedClass first, NeedClass last) const;
  // Of the last whole round.
  const Counts& counts() const { return counts_; }
  uint64_t rounds() const { return rounds_; }

 private:
  void Look(const ChunkWorld& world, const ShardReports& reports, ChunkHandle handle,
            const ChunkRecord& record, bool count);
  void Set(ChunkHandle handle, NeedClass need);
  void Forget(ChunkHandle handle);
  void EndRound();

  absl::btree_set<ChunkHandle> noted_;
  std::array<absl::btree_set<ChunkHandle>, kNeedClasses> needs_;
  std::array<ChunkHandle, kNeedClasses> next_offer_;
  absl::btree_map<ChunkHandle, NeedClass> class_of_;
  ChunkWalk walk_;
  bool fresh_ = false;
  bool again_ = false;  // another fresh round follows
  uint64_t rounds_ = 0;
  Counts counting_;
  Counts counts_;
};

// The class of an assessed need; kNone and kLost have none.
std::optional<NeedClass> ClassOf(const Assessment& assessment);

struct LossLimits {
  size_t servers_min = 3;        // at least so many; those of one machine count as one
  double capacity_share = 0.25;  // holding together at least this much of the cluster's capacity
  absl::Duration within = absl::Minutes(1);  // fell silent within this time
  absl::Duration hold = absl::Minutes(10);   // then only last copies are repaired for so long
  // When so many are back that the others alone would not have opened it, these get so long to
  // follow.
  absl::Duration follow = absl::Seconds(15);
};

// Tells a failure of machines from a failure of whatever they share (a switch, a power feed, the
// master's own network): when many servers fall silent together they will probably come back
// together, and copying everything they held would cost more than it saves.
//
//            >= servers_min silent within `within`, with >= capacity_share of the capacity
//   closed  ------------------------------------------------------------------------------> open
//           <------------------------------------------------------------------------------
//             `hold` after the last server fell silent in the open state; `follow` after so many
//             are back that the rest is a small loss; Release; all are back
//
// While it is open only chunks with one replica left are repaired. Smaller losses never open it.
// Pure; time is an argument. Concurrency: none.
class LossBreaker {
 public:
  explicit LossBreaker(LossLimits limits = {}) : limits_(limits) {}

  // A server is dead: it holds `capacity_share` (0..1) of all registered capacity and was last
  // heard at `silent_since`. `machine` is the same for all disks of a machine; empty: not known.
  void OnDead(ServerIndex server, double capacity_share, SteadyTime silent_since, SteadyTime now,
              std::string machine = "");
  // It lives again, or was removed.
  void OnBack(ServerIndex server, SteadyTime now);
  void Tick(SteadyTime now);
  // An operator knows better. Servers that are silent now do not open it again.
  void Release();

  const LossLimits& limits() const { return limits_; }
  bool open() const { return open_until_.has_value(); }
  // When it closes by itself; none while closed.
  std::optional<SteadyTime> open_until() const { return open_until_; }
  size_t silent_count() const { return silent_.size(); }

 private:
  struct Silent {
    ServerIndex server;
    double share = 0;
    SteadyTime since;
    std::string machine;
  };
  void Forget(ServerIndex server);
  bool ShouldOpen() const;

  LossLimits limits_;
  std::deque<Silent> silent_;  // by time
  std::optional<SteadyTime> open_until_;
};

// Separates the dead chunk servers that repair no longer waits for ("lost") from recent deaths, which
// may yet be part of a mass loss (LossBreaker). A leader logs the lost ones: its successor could not
// tell them from servers that failed together with the leader.
//
// Pure; not thread-safe.
class LostServers {
 public:
  explicit LostServers(std::set<ServerIndex> logged) : lost_(std::move(logged)) {}

  void OnDead(ServerIndex server, SteadyTime now) { recent_[server] = now; }

  // The server is alive again, or was removed.
  void OnBack(ServerIndex server) {
    recent_.erase(server);
    lost_.erase(server);
  }

  void GiveUp(ServerIndex server) { lost_.insert(server); }

  // Gives up all that were declared dead at or before `time`.
  void GiveUpUntil(SteadyTime time) {
    for (const auto& [server, dead_at] : recent_) {
      if (dead_at <= time) lost_.insert(server);
    }
    std::erase_if(recent_, [&](const auto& entry) { return entry.second <= time; });
  }

  const std::set<ServerIndex>& lost() const { return lost_; }

 private:
  std::map<ServerIndex, SteadyTime> recent_;
  std::set<ServerIndex> lost_;
};

// The chunks on which one kind of work has failed, and when each may be tried again. It has room for
// every chunk of the group, because one without an entry would be retried at the others' expense.
//
// The pause doubles from the third failure on. Its limit is 12 first pauses, or one for each failing
// chunk if that is more, and at most an hour. Pure; not thread-safe.
class FailingChunks {
 public:
  void OnFailure(ChunkHandle chunk, const absl::Status& error, absl::Duration first_pause,
                 SteadyTime now);
  // The success of a chunk that has failed repeatedly ends all pauses, since the cause may be gone.
  void OnSuccess(ChunkHandle chunk);
  void EndPauses() { ++epoch_; }
  // Examines the next few entries, and drops those that need the work no longer.
  void Prune(absl::FunctionRef<bool(ChunkHandle)> is_pending);

  bool IsPaused(ChunkHandle chunk, SteadyTime now) const;
  std::vector<ChunkHandle> ListPaused(SteadyTime now) const;
  // The number of chunks with three failures over two minutes, and the last error. Empty if none.
  std::string DescribeStuck() const;

 private:
  struct Entry {
    SteadyTime since;
    SteadyTime until;
    uint32_t epoch = 0;  // `until` holds while this is epoch_
    uint8_t failures = 0;
    bool stuck = false;
  };

  absl::btree_map<ChunkHandle, Entry> entries_;
  uint32_t epoch_ = 0;
  size_t stuck_count_ = 0;  // the entries with `stuck`
  std::string stuck_error_;
  ChunkHandle next_pruned_;
};

// The replicas that were found intact since some work began that will give up redundancy. Only the
// result of a command counts, since an order can fail, time out or be lost. Pure; not thread-safe.
class FreshChecks {
 public:
  // Commands up to `last_command_id` precede the work.
  explicit FreshChecks(uint64_t last_command_id) : since_(last_command_id) {}

  void OnIntact(ServerIndex server, ChunkHandle handle, uint64_t command_id) {
    if (command_id > since_) intact_.emplace(server, handle);
  }
  void OnUnsound(ServerIndex server, ChunkHandle handle) { intact_.erase({server, handle}); }
  void OnSessionEnded(ServerIndex server) {
    std::erase_if(intact_, [&](const auto& replica) { return replica.first == server; });
  }
  bool IsIntact(ServerIndex server, ChunkHandle handle) const {
    return intact_.contains({server, handle});
  }

 private:
  uint64_t since_;
  std::set<std::pair<ServerIndex, ChunkHandle>> intact_;
};

}  // namespace ballast::master
