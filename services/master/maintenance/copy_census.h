// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "protos/maintenance.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/protection_policy.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Counts the copies of a group's objects for CountCopies, a bounded number of objects per step.
// Objects that change meanwhile are counted at most once. Concurrency: none.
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
  bool IsReported(Fleet& fleet) const;
  void Count(const Shard& shard, const ShardReports& reports, const ObjectRecord& object,
             Fleet& fleet, const ProtectionPolicy& policy);

  std::set<ServerIndex> failed_;
  v1::CountCopiesResponse result_;
  absl::Status damage_;
  ShardId shard_;
  bool in_versions_ = false;  // noncurrent versions count as objects
  std::string after_;         // the last key of shard_ that was examined
};

}  // namespace ballast::master
