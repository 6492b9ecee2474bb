// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "protos/maintenance.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/shard/shard.h"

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

  uint64_t objects_ = 0;  // that are neither inline nor expendable
  bool one_chunk_each_ = false;
  bool ambiguous_ = false;  // a record does not tell how many copies its object wants
  ClassMap classes_;
  // That objects may have, by wanted replicas and class.
  std::map<std::pair<uint32_t, StorageClass>, std::set<ErasureProfile>> goals_;
  absl::flat_hash_map<uint64_t, uint64_t> excluded_;  // bits, by sequence / 64
  std::unique_ptr<DoomedCut> doomed_;                 // null: all of them are excluded
  uint64_t next_sequence_ = 0;
  Counts chunks_;
};

// Counts the copies of a group's objects for CountCopies, a bounded number of objects per step.
// Objects that change meanwhile are counted at most once. The sealed chunks of an unfinished write or
// part count as an object too, since they can be committed at any time, and so does a deleted entry
// that can be restored. Nothing expendable counts, and no interrupted write. Concurrency: none.
class CopyCensus {
 public:
  // Replicas on `failed` servers do not count, and their reports are not needed.
  // `summary`: as in CountCopiesRequest.
  explicit CopyCensus(std::set<ServerIndex> failed, bool summary = false)
      : failed_(std::move(failed)), summary_(summary) {}

  // Examines objects until `visits_max` objects and chunks have been visited. False: finished.
  // A complete stripe of the profile that `policy` wants lacks no copy, whatever its parity.
  // With `pending`, it sets that instead of waiting for a disk: run it before the next step.
  bool Step(const MasterMachine& machine, Fleet& fleet, size_t visits_max,
            const ProtectionPolicy& policy = {}, store::BlockingRead* pending = nullptr);

  const std::set<ServerIndex>& failed() const { return failed_; }
  bool summary() const { return summary_; }
  const v1::CountCopiesResponse& result() const { return result_; }
  // DATA_LOSS if a shard was not counted because the database is damaged.
  const absl::Status& damage() const { return damage_; }

 private:
  // The arguments of Step, and its work so far.
  struct Slice {
    const MasterMachine& machine;
    Fleet& fleet;
    const ProtectionPolicy& policy;
    size_t visits_max = 0;
    size_t visits = 0;

    bool spent() const { return visits >= visits_max; }
  };
  // A shard whose objects have to be read. Noncurrent versions count as objects.
  struct Scan {
    ShardId shard;
    std::list<ObjectCut> tables;
    std::unique_ptr<DoomedCut> deleted;  // of the same moment; null: they are counted
  };

  // Null unless it is owned, and its replicas have been reported.
  const Shard* FindCountable(ShardId id, const Slice& slice) const;
  // These return true if they have to be called again. The first counts what needs no database, and
  // adds a scan for the rest.
  bool CountInMemory(const Shard& shard, Slice& slice);
  bool ContinueScan(Scan& scan, Slice& slice);
  // For all scans at once, since each turn of a busy executor takes time.
  store::BlockingRead PlanLoads() const;
  void Count(const Shard& shard, const ObjectRecord& object, StrengthMeter& meter,
             const Slice& slice);
  void CountDraft(const Shard& shard, const Draft& draft, StrengthMeter& meter, const Slice& slice);
  void CountDeleted(const Shard& shard, const mlog::Doomed& entry, StrengthMeter& meter,
                    const Slice& slice);
  // For chunks that no object has. If they are lost, nothing is unreadable.
  void AddUnlessLost(const Shard& shard, const Runs& chunks, const Strength& weakest,
                     const Slice& slice);
  void Add(const Strength& strength, uint64_t objects);

  std::set<ServerIndex> failed_;
  bool summary_;
  v1::CountCopiesResponse result_;
  absl::Status damage_;
  ShardId shard_;
  std::optional<DraftId> after_draft_ = DraftId();  // none: those of shard_ are counted
  std::optional<ChunkTally> tally_;                 // of shard_
  std::unique_ptr<DoomedCut> deleted_;              // as they were when tally_ began
  std::list<Scan> scans_;                           // of shards before it
  size_t scan_records_ = 0;                         // added since there was no scan
};

}  // namespace ballast::master
