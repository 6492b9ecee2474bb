// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "protos/maintenance.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/protection_policy.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Counts the copies of a group's objects for CountCopies, a bounded number of objects per step.
// Objects that change meanwhile are counted at most once. The sealed chunks of an unfinished write or
// part count as an object too, since they can be committed at any time. Concurrency: none.
class CopyCensus {
 public:
  // Replicas on `failed` servers do not count, and their reports are not needed.
  explicit CopyCensus(std::set<ServerIndex> failed) : failed_(std::move(failed)) {}

  // Examines objects until `visits_max` objects and chunks have been visited. False: finished.
  // A complete stripe of the profile that `policy` wants lacks no copy, whatever its parity.
  bool Step(const MasterMachine& machine, Fleet& fleet, size_t visits_max,
            const ProtectionPolicy& policy = {});

  const std::set<ServerIndex>& failed() const { return failed_; }
  const v1::CountCopiesResponse& result() const { return result_; }
  // DATA_LOSS if a shard was not counted because the database is damaged.
  const absl::Status& damage() const { return damage_; }

 private:
  // The fewest losses that destroy one of some chunks.
  struct Weakest {
    int copies = ChunkRecord::kSlots;
    int devices = ChunkRecord::kSlots;
    int zones = ChunkRecord::kSlots;
    bool below_wanted = false;
  };

  bool IsReported(Fleet& fleet) const;
  void Count(const Shard& shard, const ShardReports& reports, const ObjectRecord& object,
             Fleet& fleet, const ProtectionPolicy& policy);
  void CountDraft(const Shard& shard, const ShardReports& reports, const Draft& draft, Fleet& fleet,
                  const ProtectionPolicy& policy);
  // `profile`: that the chunk should have; none: the one that it has.
  void Examine(const ShardReports& reports, uint64_t own, uint32_t wanted,
               std::optional<ErasureProfile> profile, Fleet& fleet, Weakest& weakest) const;
  void Add(const Weakest& weakest);

  std::set<ServerIndex> failed_;
  v1::CountCopiesResponse result_;
  absl::Status damage_;
  ShardId shard_;
  std::optional<DraftId> after_draft_ = DraftId();  // none: those of shard_ are counted
  bool in_versions_ = false;                        // noncurrent versions count as objects
  std::string after_;                               // the last key of shard_ that was examined
};

}  // namespace ballast::master
