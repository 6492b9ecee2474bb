// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/ids.h"
#include "common/types/objects/key.h"
#include "protos/internal/master_log.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/maintenance/shard_cursor.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// Why a bundle is to be drained, most urgent first.
enum class DrainReason : uint8_t {
  kUnsafe,   // its parity cannot be relied on, or it is draining already
  kProfile,  // a member wants another profile, or has another class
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

// Chunks of one shard that are to become a bundle, the longest first.
struct BundleGroup {
  std::vector<ChunkHandle> members;
  ErasureProfile profile;  // data == members.size()
  uint32_t wanted_replicas = 0;
  StorageClass storage_class = StorageClass::kStandard;
};

// Decides which small chunks to bundle and which bundles to drain (docs/design/erasure.md#bundles).
//
// Each shard has a pool: its unbundled chunks and the members of its loose bundles. Tight groups leave the pool,
// so it keeps only a few chunks of each length, however many the shard has. A chunk is *held* outside the pool
// while its group is being formed or its bundle drained.
//
// Pure; not thread-safe.
class BundlePlanner {
 public:
  struct Candidate {
    ErasureProfile profile;  // that the policy wants
    Generation generation;   // of its object, which may be deleted meanwhile; 0: unknown
    SteadyTime since;        // its age counts from here
  };
  struct Timing {
    absl::Duration age;  // of a chunk that is bundled
    // Loose bundles are formed when no shard, or their own, has had a new chunk for this long.
    absl::Duration quiet;
    absl::Duration shard_quiet;
    bool exhausted = false;  // they are formed at once, and not refilled
  };

  // A small chunk that is no fragment, bundled or not. Adding it again changes only its profile.
  void Add(const Shard& shard, uint64_t sequence, const Candidate& candidate, SteadyTime now);
  // Queues a drain if the bundle has dead members or is draining.
  void ExamineBundle(ShardId shard, const Bundle& bundle, SteadyTime now);
  // Returns the live members to the pool. `profile` is for those whose own is not known here; without it they
  // are left out, and the result is false.
  bool OnBundleEnded(const Shard& shard, const Bundle& bundle,
                     std::optional<ErasureProfile> profile, SteadyTime now);
  // Forgets a bundle and its members until the next scan.
  void ForgetBundle(ShardId shard, const Bundle& bundle);
  void Forget(ShardId shard);

  // Plans a few pools unless a group is ready. True if it should be called again soon. Requires: every bundle that
  // has ended was reported, and every shard that has left was forgotten.
  bool Plan(const MasterMachine& machine, const Timing& timing, SteadyTime now);
  bool has_group() const { return !ready_.empty(); }
  // Its members are held until Release. Requires: has_group().
  BundleGroup TakeGroup();
  // After an attempt with any outcome; `since` may be in the future. False if the chunk was forgotten meanwhile.
  bool Release(const Shard& shard, uint64_t sequence, SteadyTime since, SteadyTime now);

  // More chunks of this shard would only take memory.
  bool IsFull(ShardId shard) const;
  bool HasWork(ShardId shard) const;
  bool HasUnplanned(ShardId shard, SteadyTime added_until) const;
  bool idle() const { return active_.empty() && held_.empty() && drains.empty(); }
  // The lengths of the chunks that have been added and not planned yet.
  uint64_t UnplannedBytes(SteadyTime now) const;

  BundleDrainQueue drains;

 private:
  struct Pool {
    std::map<uint64_t, Candidate> chunks;
    size_t unplanned = 0;
    uint64_t unplanned_bytes = 0;
    SteadyTime oldest_unplanned;
    SteadyTime added_at;
    bool has_loose_groups = false;

    void CountUnplanned(const Candidate& candidate, uint32_t length_bytes);
  };
  struct Sortable;
  struct Kind;

  // True if it is a new, unbundled chunk of the pool.
  bool Insert(const Shard& shard, uint64_t sequence, const Candidate& candidate, SteadyTime now);
  void Hold(ChunkHandle chunk);
  bool HoldsAny(ShardId shard) const;
  // Drops obsolete chunks from the pool, and sorts those that were added until `ripe`.
  std::map<Kind, std::vector<Sortable>> Sort(const Shard& shard, SteadyTime ripe);
  void PlanPool(const Shard& shard, const Timing& timing, bool forms_loose, SteadyTime now);

  std::map<ShardId, Pool> pools_;
  std::set<ShardId> active_;  // whose pools may give a group
  ShardId next_;              // they take turns
  std::map<ChunkHandle, Candidate> held_;
  std::deque<BundleGroup> ready_;
  SteadyTime added_at_;
};

// Which small chunks should share parity, which is as long as the longest of them. Pure.

// Consecutive positions in a list of lengths.
struct LengthGroup {
  size_t first = 0;
  size_t count = 0;
  friend bool operator==(const LengthGroup&, const LengthGroup&) = default;
};

// A *tight* bundle has all k members, and pads them by at most 1/8 and a few bytes. Others are *loose*.
bool IsTight(absl::Span<const uint32_t> lengths, ErasureProfile profile);

// Disjoint tight groups. Requires: `lengths` descend, and the profile has parity.
std::vector<LengthGroup> PlanTightGroups(absl::Span<const uint32_t> lengths,
                                         ErasureProfile profile);

// The groups of up to k that take the least space, if a chunk in none has `replicas`. Requires the same.
std::vector<LengthGroup> PlanLooseGroups(absl::Span<const uint32_t> lengths, ErasureProfile profile,
                                         uint32_t replicas);

// The load of a client's request, in small requests, for BundlePace.

inline uint64_t TransferWeight(uint64_t bytes) { return 1 + bytes / KiB(128); }

inline uint64_t RequestWeight(const mlog::Command& command) {
  if (command.has_begin_write() || command.has_commit()) return 0;  // their seals count
  uint64_t bytes = 0;
  for (const auto& chunk : command.seal_chunks().chunks()) bytes += chunk.length_bytes();
  return TransferWeight(bytes);
}

// The client may read only a range. Chunk servers report what it reads beyond the limit.
inline uint64_t RequestWeight(const v1::GetObjectResponse& response) {
  return TransferWeight(std::min<uint64_t>(response.object().size_bytes(), MiB(32)));
}

// The store polls its own records even when it is idle.
inline uint64_t ListingWeight(absl::string_view prefix) { return IsReservedKey(prefix) ? 0 : 8; }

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
