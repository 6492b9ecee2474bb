// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/check.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/command_ledger.h"

namespace ballast::master {

// Who wants a copy, for people who ask why.
enum class CopyPurpose { kRequested, kRepair, kRebalance, kDrain, kSpread, kRelocate };
inline constexpr size_t kCopyPurposes = 6;
absl::string_view CopyPurposeName(CopyPurpose purpose);

// Whose limits a copy is under (Settings: repair_*, rebalance_*).
enum class CopyBudget : uint8_t { kRepair, kRebalance };
inline constexpr size_t kCopyBudgets = 2;
inline CopyBudget BudgetOf(CopyPurpose purpose) {
  return purpose == CopyPurpose::kRepair ? CopyBudget::kRepair : CopyBudget::kRebalance;
}

// One more replica of a chunk on `target`. With `trim_from` it is a move: the replica there is
// trimmed as soon as the new one counts. Which server sends the bytes is the scheduler's choice.
struct CopyTask {
  ChunkHandle handle;
  ServerIndex target;
  ServerIndex trim_from;  // 0: nothing is trimmed
  CopyPurpose purpose = CopyPurpose::kRequested;
};

// How a task ended. OK: the new replica's location is logged, and the trim if it is a move.
// Otherwise nothing that counts has changed, but the target may hold one replica more. Reasons:
// master_service.proto, MoveReplicas.
struct CopyOutcome {
  absl::Status status;
  uint64_t bytes_copied = 0;  // by the target's account, also if the task failed later
};

using CopyId = uint64_t;  // > 0

// The copies that ended lately, for people who ask why something was moved, and the rate at which
// bytes go. Bounded; nothing is decided by it. Concurrency: none.
class CopyHistory {
 public:
  static constexpr size_t kEntriesMax = 8192;
  static constexpr absl::Duration kRateWindow = absl::Seconds(10);

  struct Entry {
    SteadyTime at;
    CopyTask task;
    absl::Status status;
    uint64_t bytes = 0;
  };
  struct Totals {
    uint64_t done = 0;
    uint64_t failed = 0;
    uint64_t bytes = 0;
  };

  void Add(Entry entry) {
    Totals& totals = TotalsOf(entry.task.purpose);
    ++(entry.status.ok() ? totals.done : totals.failed);
    totals.bytes += entry.bytes;
    Busy& busy = busy_[static_cast<size_t>(entry.task.purpose)];
    if (!busy.last.has_value() || entry.at - *busy.last > kRateWindow) busy.since = entry.at;
    busy.last = entry.at;
    entries_.push_back(std::move(entry));
    if (entries_.size() > kEntriesMax) entries_.pop_front();
  }

  // fn(const Entry&) for each copy of this chunk that is remembered, oldest first.
  template <typename Fn>
  void ForEach(ChunkHandle handle, Fn&& fn) const {
    for (const Entry& entry : entries_) {
      if (entry.task.handle == handle) fn(entry);
    }
  }
  // Oldest first.
  const std::deque<Entry>& entries() const { return entries_; }

  // Of all copies of this purpose since the term began.
  const Totals& totals(CopyPurpose purpose) const { return totals_[static_cast<size_t>(purpose)]; }
  // Bytes a second of copies that ended within the last kRateWindow, or since they began to end
  // again after a rest as long.
  uint64_t RateOf(CopyPurpose purpose, SteadyTime now) const {
    uint64_t bytes = 0;
    for (auto it = entries_.rbegin(); it != entries_.rend() && now - it->at <= kRateWindow; ++it) {
      if (it->task.purpose == purpose) bytes += it->bytes;
    }
    const absl::Duration span =
        std::clamp(now - busy_[static_cast<size_t>(purpose)].since, absl::Seconds(1), kRateWindow);
    return static_cast<uint64_t>(static_cast<double>(bytes) / absl::ToDoubleSeconds(span));
  }

 private:
  Totals& TotalsOf(CopyPurpose purpose) { return totals_[static_cast<size_t>(purpose)]; }

  struct Busy {
    SteadyTime since;
    std::optional<SteadyTime> last;
  };

  std::deque<Entry> entries_;
  Totals totals_[kCopyPurposes] = {};
  Busy busy_[kCopyPurposes] = {};
};

// When `bytes` more will have gone, in ms: by what the limits need for it and by the measured rate,
// whichever is slower. -1: neither is known. A rate of 0 means that nothing was measured.
inline int64_t EtaMs(uint64_t bytes, std::optional<double> seconds_by_limits,
                     uint64_t bytes_per_second) {
  if (bytes == 0) return 0;
  if (!seconds_by_limits.has_value() && bytes_per_second == 0) return -1;
  double seconds = seconds_by_limits.value_or(0);
  if (bytes_per_second > 0) {
    seconds = std::max(seconds, static_cast<double>(bytes) / static_cast<double>(bytes_per_second));
  }
  return static_cast<int64_t>(std::min(seconds, 1e12) * 1000);
}

// What a leader knows now of a chunk server that is to send, receive or delete.
struct ServerStanding {
  bool registered = false;  // and not removed
  bool removed = false;     // the registry says so: no process that runs now speaks for it again
  LivenessState liveness = LivenessState::kDead;
  std::optional<Liveness::Holder> holder;  // the process that speaks for it
  bool loading = false;                    // its start-up scan is running
  bool takes_replicas = false;             // active, placement allowed, its disk sound
  uint64_t free_bytes = 0;                 // after what is being written and was promised
  uint64_t heartbeat_count = 0;            // of this term
  bool draining = false;

  bool gone() const { return !registered || liveness == LivenessState::kDead; }
};

// All that decisions about copies and trims rest on, as of one moment. They keep no picture of
// their own, so that nothing they believe outlives the facts.
//
// Concurrency: the master's executor.
class CopyView {
 public:
  virtual ~CopyView() = default;

  // None if there is no such chunk in a shard served here.
  virtual std::optional<ChunkStatus> FindChunk(ChunkHandle handle) const = 0;
  virtual ServerStanding FindServer(ServerIndex server) const = 0;

  // Length of what the server reports to hold under this handle, be it sound or not.
  virtual std::optional<uint32_t> HeldBytes(ServerIndex server, ChunkHandle handle) const = 0;
  virtual bool HoldsCorrupt(ServerIndex /*server*/, ChunkHandle /*handle*/) const { return false; }
  virtual bool IsTrimmed(ServerIndex server, ChunkHandle handle) const = 0;
  virtual bool IsListComplete(ServerIndex server, ShardId shard) const = 0;
  // Every server has reported the shard in this term or is dead.
  virtual bool IsSettled(ShardId shard) const = 0;
  virtual bool IsUnderWay(ServerIndex server, CommandKind kind, ChunkHandle handle) const = 0;
  // Id of the last command given in this term; later ones have higher ids.
  virtual uint64_t LastCommand() const = 0;
  // As CommandLedger::last_old_id.
  virtual uint64_t LastOldCommand() const { return 0; }
  // False if this move would concentrate the chunk in fewer failure domains than it is meant to span.
  virtual bool KeepsSpread(ChunkHandle /*handle*/, ServerIndex /*from*/, ServerIndex /*to*/) const {
    return true;
  }
};

// What one server has to do with copies now.
struct CopyLoad {
  uint32_t incoming = 0;  // copies to it
  uint32_t outgoing = 0;  // copies that it sends
  uint64_t incoming_bytes = 0;
};

// What one server may have under way.
struct CopySlots {
  uint32_t incoming_max = 16;                         // copies to it
  uint32_t outgoing_max = 16;                         // copies from it
  uint64_t incoming_bytes_max = uint64_t{128} << 20;  // to it; one copy may always go

  // The rebuilds of a bundle's pieces are small and wait for several disks each, so more of them run at once.
  CopySlots For(const ChunkStatus& chunk) const {
    const uint32_t factor = chunk.bundled() && chunk.rebuildable() ? 2 : 1;
    return {incoming_max * factor, outgoing_max * factor, incoming_bytes_max};
  }
  bool MayReceive(const CopyLoad& load, uint64_t bytes) const {
    return load.incoming < incoming_max &&
           (load.incoming == 0 || load.incoming_bytes + bytes <= incoming_bytes_max);
  }
  bool MaySend(const CopyLoad& load) const { return load.outgoing < outgoing_max; }
};

// The copies of one budget that are under way, by server. Concurrency: none.
class CopyLoads {
 public:
  const CopyLoad& Of(ServerIndex server) const {
    static constexpr CopyLoad kNone;
    return server.value() < by_server_.size() ? by_server_[server.value()] : kNone;
  }
  void Begin(ServerIndex target, ServerIndex source, uint64_t bytes) {
    by_server_.resize(
        std::max<size_t>({by_server_.size(), target.value() + 1, source.value() + 1}));
    ++by_server_[target.value()].incoming;
    by_server_[target.value()].incoming_bytes += bytes;
    ++by_server_[source.value()].outgoing;
    ++under_way_;
  }
  void End(ServerIndex target, ServerIndex source, uint64_t bytes) {
    CHECK_GT(under_way_, 0u);
    --by_server_[target.value()].incoming;
    by_server_[target.value()].incoming_bytes -= bytes;
    --by_server_[source.value()].outgoing;
    --under_way_;
  }
  size_t under_way() const { return under_way_; }

 private:
  std::vector<CopyLoad> by_server_;  // by index
  size_t under_way_ = 0;
};

using SourceList = absl::InlinedVector<ServerIndex, ChunkRecord::kSlots>;

// The servers that can send the chunk to `target`, best first: alive before suspect, with a free
// slot before without, verified before not, the least loaded first, else by chance that is the same
// every time. The first one sends; the others are for its failure. For a fragment that must be
// rebuilt they are the servers of its siblings. Pure.
SourceList RankSources(const ChunkStatus& chunk, ServerIndex target, const CopyLoads& loads,
                       const CopySlots& slots);

}  // namespace ballast::master
