// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/inherited_spares.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/propose_all.h"
#include "services/master/maintenance/evacuation.h"

namespace ballast::master {
namespace {

std::map<ChunkHandle, std::vector<ReplicaMap::Special>> ChunksOfSpare(const ReplicaMap& replicas,
                                                                      ShardId shard,
                                                                      const Draft& spare) {
  const Run run = spare.allocated().front();
  std::map<ChunkHandle, std::vector<ReplicaMap::Special>> chunks;
  const auto visit = [&](const ReplicaMap::Special& replica) {
    if (replica.handle > ChunkHandle(shard, run.end() - 1)) return false;
    chunks[replica.handle].push_back(replica);
    return true;
  };
  replicas.ForEachSpecial(ChunkHandle(shard, run.first), ServerIndex(), visit);
  return chunks;
}

}  // namespace

bool InheritedSpares::Retain(const Shard& shard, const Draft& spare) {
  // The quarantine protects its chunks as well, and shows them.
  if (shard.IsQuarantined(spare.allocated().front().first)) return false;
  const auto chunks = ChunksOfSpare(leader_.fleet.replicas, shard.id(), spare);
  for (const auto& [handle, replicas] : chunks) Evacuate(handle, replicas);
  return !chunks.empty() || AwaitsReport(shard.id());
}

bool InheritedSpares::AwaitsReport(ShardId shard) {
  Fleet& fleet = leader_.fleet;
  const auto is_awaited = [&](const ServerView& server) {
    const ServerReport* const report = fleet.FindReport(server.server);
    return server.managed && (report == nullptr || report->health == v1::SERVER_HEALTH_FAILED ||
                              !fleet.replicas.IsComplete(server.server, shard));
  };
  const ClusterView& view = fleet.Servers();
  const ServerView* const last = view.Find(awaited_);
  if (!fleet.directory().known() || (last != nullptr && is_awaited(*last))) return true;
  const auto found = absl::c_find_if(view.servers(), is_awaited);
  if (found == view.servers().end()) return false;
  awaited_ = found->server;
  return true;
}

void InheritedSpares::Evacuate(ChunkHandle handle,
                               const std::vector<ReplicaMap::Special>& replicas) {
  Fleet& fleet = leader_.fleet;
  CommandSender& commands = leader_.commands;
  const ClusterView& view = fleet.Servers();
  const auto leaving = absl::c_find_if(replicas, [&](const ReplicaMap::Special& replica) {
    const ServerView* const server = view.Find(replica.server);
    return server != nullptr && server->draining && server->alive;
  });
  if (leaving == replicas.end()) {
    moving_.erase(handle);
    return;
  }
  const auto is_busy = [&](const ServerView& server) {
    return commands.ledger.IsUnderWay(server.server, CommandKind::kReplicate, handle) ||
           commands.ledger.IsUnderWay(server.server, CommandKind::kDelete, handle);
  };
  const auto is_current = [&](const ReplicaMap::Special& replica) {
    const ServerView* const server = view.Find(replica.server);
    return server == nullptr || !server->alive ||
           fleet.replicas.IsComplete(replica.server, handle.shard());
  };
  if (!fleet.IsSettled(handle.shard()) || fleet.replicas.HasChunksAbove(handle.shard()) ||
      !absl::c_all_of(replicas, is_current) || absl::c_any_of(view.servers(), is_busy)) {
    return;
  }
  const size_t wanted = moving_.try_emplace(handle, replicas.size()).first->second;
  const EvacuationStep step = PlanEvacuation(view, *leaving, replicas, wanted, leader_.rng());
  if (step.copy_to.has_value()) {
    v1::Command::Replicate order;
    *order.add_sources() = fleet.LocationOf(*fleet.directory().Find(leaving->server));
    order.set_length_bytes(leaving->facts.length_bytes);
    order.set_crc32c(leaving->facts.crc32c);
    order.set_traffic(v1::TRAFFIC_CLASS_REBALANCE);
    commands.Replicate(*step.copy_to, handle, std::move(order));
  } else if (step.deletes) {
    commands.Delete(leaving->server, handle, leaving->facts.length_bytes,
                    v1::Command::Delete::CAUSE_GARBAGE);
  }
}

void InheritedSpares::Purge(absl::AnyInvocable<void(absl::Status)> done) {
  std::vector<mlog::Command> commands;
  const uint64_t now_ms = leader_.proposer().NowMs();
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    mlog::Command command;
    command.set_shard(shard.value());
    for (const auto& [id, spare] : leader_.machine().FindShard(shard)->drafts().spares()) {
      if (spare.due_ms() <= now_ms &&
          !ChunksOfSpare(leader_.fleet.replicas, shard, spare).empty()) {
        command.mutable_expire_drafts()->add_draft_ids(id.value());
      }
    }
    if (command.has_expire_drafts()) commands.push_back(std::move(command));
  }
  ProposeAll(leader_.proposer(), std::move(commands),
             [done = std::move(done)](const ProposedResults& results) mutable {
               absl::Status status;
               for (const auto& result : results) status.Update(result.status());
               done(status);
             });
}

}  // namespace ballast::master
