// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "protos/replication.pb.h"
#include "services/master/leader/event_reservations.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Which endpoint delivers each replication target's keys, during one term. Pure.
//
// Guarantees: a caller gets a key only after every other that had it, from any leader of any group, has released its
// reservation or has been unable to renew it for kReservationHandover.
// Ownership: the machine outlives it.
class TargetReservations {
 public:
  // When the term has begun, and everything of earlier terms is applied.
  TargetReservations(const MasterMachine& machine, RaftTerm term, SteadyTime now);

  void OnShardReplaced(ShardId id, SteadyTime now);

  // Serves FetchPendingKeys. Requires: a read barrier has passed since the request arrived.
  void Fetch(const v1::FetchPendingKeysRequest& request, SteadyTime now, uint64_t unix_ms,
             v1::FetchPendingKeysResponse& response);

 private:
  struct Handover {
    SteadyTime reserved_until;  // only a caller that had the reservation gets it
    std::map<ShardId, SteadyTime> withheld_until;
  };

  void Withhold(const Shard& shard, SteadyTime now);

  const MasterMachine& machine_;
  const RaftTerm term_;
  EventReservations held_;
  std::map<uint64_t, Handover> handovers_;  // by target
};

}  // namespace ballast::master
