// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/garbage_planner.h"

#include <algorithm>
#include <utility>

namespace ballast::master {
namespace {

constexpr size_t kReplicasPerTurn = 16;

}  // namespace

void GarbagePlanner::BeginRound(const ReplicaMap& replicas) {
  ChunkHandle from;
  do {
    replicas.ForEachSpecial(std::exchange(from, {}), ServerIndex(), [&](const auto& first) {
      turns_.push_back({first.handle, first.server});
      from = ChunkHandle(first.handle.shard().Next(), 0);  // 0 after the highest possible shard
      return false;
    });
  } while (from != ChunkHandle());
}

void GarbagePlanner::Step(ReplicaMap& replicas, const ChunkCatalog& catalog, const Gates& gates,
                          size_t examine_max, absl::FunctionRef<void(const GarbageReplica&)> emit) {
  size_t examined = 0;
  size_t turn_end = 0;
  const auto examine = [&](const ReplicaMap::Special& special) {
    if (special.handle.shard() != turns_.front().handle.shard()) return false;
    if (examined == turn_end) {
      turns_.push_back({special.handle, special.server});
      return false;
    }
    ++examined;
    switch (catalog.StandingOf(special.handle)) {
      case HandleStanding::kGarbage:
        if (gates.is_alive(special.server) &&
            replicas.IsComplete(special.server, special.handle.shard()) &&
            gates.is_settled(special.handle.shard()) &&
            !replicas.HasChunksAbove(special.handle.shard())) {
          emit({special.server, special.handle, special.facts.length_bytes});
        }
        break;
      case HandleStanding::kUnaccounted:
        ++counting_[special.server].count;
        counting_[special.server].bytes += special.facts.length_bytes;
        digesting_.Add(special.handle, special.facts);
        break;
      case HandleStanding::kReferenced:
      case HandleStanding::kNotOurs:
        break;
    }
    return true;
  };
  if (turns_.empty()) BeginRound(replicas);
  for (; !turns_.empty() && examined < examine_max; turns_.pop_front()) {
    turn_end = std::min(examined + kReplicasPerTurn, examine_max);
    replicas.ForEachSpecial(turns_.front().handle, turns_.front().server, examine);
  }
  if (turns_.empty()) {
    ++rounds_;
    quarantined_ = std::exchange(counting_, {});
    digest_ = std::exchange(digesting_, {});
  }
}

uint64_t GarbagePlanner::QuarantinedCount(ServerIndex server) const {
  const auto it = quarantined_.find(server);
  return it == quarantined_.end() ? 0 : it->second.count;
}

uint64_t GarbagePlanner::QuarantinedBytes(ServerIndex server) const {
  const auto it = quarantined_.find(server);
  return it == quarantined_.end() ? 0 : it->second.bytes;
}

}  // namespace ballast::master
