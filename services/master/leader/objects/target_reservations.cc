// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/target_reservations.h"

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/types/objects/events.h"
#include "services/master/metadata/events/replication_calls.h"

namespace ballast::master {

static_assert(kReservationKeptAcrossTerms < kReservationHandover &&
              kReservationKeptInTerm < EventReservations::kDuration);

TargetReservations::TargetReservations(const MasterMachine& machine, RaftTerm term, SteadyTime now)
    : machine_(machine), term_(term) {
  machine_.ForEachShard([&](const Shard& shard) {
    if (shard.serving()) Withhold(shard, now);
  });
  // Another caller would get no keys, but would make the holder give up its transfers.
  for (auto& [target, handover] : handovers_) handover.reserved_until = now + kReservationHandover;
}

void TargetReservations::OnShardReplaced(ShardId id, SteadyTime now) {
  const Shard* const shard = machine_.FindShard(id);
  if (shard != nullptr && shard->owned()) Withhold(*shard, now);
}

// A key stays pending while somebody works on it.
void TargetReservations::Withhold(const Shard& shard, SteadyTime now) {
  for (const auto& [target, state] : shard.targets()) {
    if (state.keys() != 0)
      handovers_[target].withheld_until[shard.id()] = now + kReservationHandover;
  }
}

void TargetReservations::Fetch(const v1::FetchPendingKeysRequest& request, SteadyTime now,
                               uint64_t unix_ms, v1::FetchPendingKeysResponse& response) {
  const std::string target = absl::StrCat(request.target());
  if (request.releases()) return held_.Release(target, request.caller());
  if (request.caller() == 0) return ReadPendingKeys(machine_, request, unix_ms, response);
  std::set<ShardId> withheld;
  if (const auto found = handovers_.find(request.target()); found != handovers_.end()) {
    if (now < found->second.reserved_until && !request.renews()) return;
    for (const auto& [shard, until] : found->second.withheld_until) {
      if (now < until) withheld.insert(shard);
    }
    if (withheld.empty()) handovers_.erase(found);
  }
  if (!held_.Reserve(target, request.caller(), now)) return;
  response.set_reserved(true);
  response.set_term(term_.value());
  response.mutable_tenures()->Resize(static_cast<int>(machine_.shard_count()), 0);
  machine_.ForEachShard([&response](const Shard& shard) {
    if (!shard.serving()) return;
    response.set_tenures(static_cast<int>(shard.id().value()),
                         shard.acquired_version().value() + 1);
  });
  ReadPendingKeys(machine_, request, unix_ms, response, withheld);
}

}  // namespace ballast::master
