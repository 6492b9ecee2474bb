// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/spare_drafts.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/log.h"
#include "common/types/limits.h"
#include "services/master/leader/leader.h"
#include "services/master/maintenance/balance/evacuation.h"

namespace ballast::master {
namespace {

constexpr uint32_t kSpareChunksMax = kSpareHandlesMax / (1 + kFragmentsMax);
constexpr size_t kSparesPerEntryMax = kEntryCommandsMax / 2;
// Spares are used only for so long after a write that logged its draft. An older copy of the
// metadata may know every spare, but is detected by that write's handles.
constexpr uint64_t kSpareWindowMs = 10'000;

mlog::Result BegunWithSpare(const Draft& spare, const mlog::Command::BeginWrite& begin) {
  const uint64_t first = spare.allocated().front().first;
  mlog::Result result;
  result.set_draft_id(spare.id.value());
  result.set_wanted_replicas(begin.wanted_replicas());
  result.set_required_replicas(begin.required_replicas());
  *result.mutable_allocated() = ToLogged(Run{first, begin.chunk_count()});
  *result.mutable_fragments() = ToLogged(Run{first + begin.chunk_count(), begin.fragment_count()});
  return result;
}

// A writer seals each chunk as soon as its replicas are stored. Until then, a move would disturb it.
constexpr absl::Duration kSealedWithin = absl::Minutes(2);
constexpr absl::Duration kEvacuationInterval = absl::Seconds(1);

std::map<ChunkHandle, std::vector<ReplicaMap::Special>> UnsealedChunks(const ReplicaMap& replicas,
                                                                       const Shard& shard,
                                                                       const Draft& draft) {
  std::map<ChunkHandle, std::vector<ReplicaMap::Special>> chunks;
  for (const Run& run : draft.allocated()) {
    const auto visit = [&](const ReplicaMap::Special& replica) {
      if (replica.handle > ChunkHandle(shard.id(), run.end() - 1)) return false;
      if (!shard.chunks().GetChunk(replica.handle.sequence()).has_value()) {
        chunks[replica.handle].push_back(replica);
      }
      return true;
    };
    replicas.ForEachSpecial(ChunkHandle(shard.id(), run.first), ServerIndex(), visit);
  }
  return chunks;
}

// The quarantine then protects the chunks as well, and shows them.
bool IsSpareQuarantined(const Shard& shard, const Draft& spare) {
  return shard.IsQuarantined(spare.allocated().front().first);
}

}  // namespace

std::optional<mlog::Result> SpareDrafts::TryBegin(const v1::BeginWriteRequest& request,
                                                  const mlog::Command& command) {
  const mlog::Command::BeginWrite& begin = command.begin_write();
  if (!request.accepts_spare() || request.no_placement() || begin.upload_id() != 0 ||
      begin.chunk_count() == 0 || begin.chunk_count() > kSpareChunksMax ||
      proposer_.log() == nullptr || !proposer_.log()->room().growth.ok()) {
    return std::nullopt;
  }
  const Shard& shard = *machine_.FindShard(ShardId(command.shard()));
  // The log responds to the retry of a logged request, and reports an expired session.
  if (!shard.sessions().IsNew(command.request())) return std::nullopt;
  if (shard.drafts().size() >= kDraftsPerShardMax) return std::nullopt;
  if (converting_.contains(shard.id())) {
    if (shard.reserved().empty()) converting_.erase(shard.id());
    return std::nullopt;
  }

  const uint64_t now_ms = proposer_.NowMs();
  const uint32_t handle_count = begin.chunk_count() + begin.fragment_count();
  Stock& stock = stocks_[handle_count];
  stock.resize(machine_.shard_count());
  if (now_ms < window_end_ms_) {
    const Draft* const spare = Take(stock[command.shard()], shard, begin.expiry_ms(), now_ms);
    if (spare != nullptr) return BegunWithSpare(*spare, begin);
  }
  window_end_ms_ = now_ms + kSpareWindowMs;
  size_t left = kSparesPerEntryMax;
  for (uint32_t id = 0; id < stock.size() && left > 0; ++id) {
    if (Fill(stock, ShardId(id), handle_count, begin.expiry_ms(), now_ms)) --left;
  }
  return std::nullopt;
}

void SpareDrafts::OnProposing(const mlog::Command& command) {
  if (command.has_abort_write()) Release(DraftId(command.abort_write().draft_id()));
  if (!command.seal_chunks().has_binding()) return;
  const Shard& shard = *machine_.FindShard(ShardId(command.shard()));
  const Draft* const spare = shard.drafts().FindSpare(DraftId(command.seal_chunks().draft_id()));
  if (spare == nullptr) return;
  Release(spare->id);
  const auto stock = stocks_.find(static_cast<uint32_t>(spare->allocated_count()));
  if (stock == stocks_.end()) return;
  Fill(stock->second, shard.id(), stock->first, spare->expiry_ms, proposer_.NowMs());
}

const Draft* SpareDrafts::Take(Slot& slot, const Shard& shard, uint64_t expiry_ms,
                               uint64_t now_ms) {
  if (slot.spare == DraftId() || now_ms >= slot.usable_until_ms) return nullptr;
  const Draft* const spare = shard.drafts().FindSpare(std::exchange(slot, Slot()).spare);
  const bool usable = spare != nullptr && spare->expiry_ms == expiry_ms &&
                      !shard.IsQuarantined(spare->allocated().front().first);
  return usable ? spare : nullptr;
}

bool SpareDrafts::Fill(Stock& stock, ShardId id, uint32_t handle_count, uint64_t expiry_ms,
                       uint64_t now_ms) {
  Slot& slot = stock[id.value()];
  if (now_ms < slot.usable_until_ms) return false;
  const Shard* const shard = machine_.FindShard(id);
  // Small objects gain the most, so other sizes must not crowd them out.
  const size_t limit = handle_count == 1 ? kSparesPerShardMax : kSparesPerShardMax / 2;
  if (shard == nullptr || !shard->owned() || shard->drafts().spares().size() >= limit) return false;
  // In an old copy of the metadata, a spare would hide newer handles that are yet to be reported.
  if (!fleet_.IsSettled(id)) return false;
  mlog::Command command = CommandFor(id);
  command.mutable_reserve_draft()->set_handle_count(handle_count);
  command.mutable_reserve_draft()->set_expiry_ms(expiry_ms);
  const uint64_t until_ms = now_ms + expiry_ms;
  slot = {DraftId(), until_ms};
  proposer_.Propose(
      std::move(command),
      life_.Guard([this, &slot, until_ms](const absl::StatusOr<mlog::Result>& result) {
        const bool reserved = WasExecuted(result);
        slot = reserved ? Slot{DraftId(result->draft_id()), until_ms} : Slot();
        if (reserved) reserved_.insert(slot.spare);
      }));
  return true;
}

void PlanQuarantineOfSpares(const MasterMachine& machine, std::vector<mlog::Command>& commands) {
  std::set<uint32_t> planned;
  for (const mlog::Command& command : commands) planned.insert(command.shard());
  std::vector<mlog::Command> skips;
  for (uint32_t id = 0; id < machine.shard_count(); ++id) {
    const Shard* const shard = machine.FindShard(ShardId(id));
    if (shard == nullptr || !shard->serving() || shard->drafts().spares().empty()) continue;
    const uint64_t newest = shard->drafts().spares().rbegin()->second.allocated().front().first;
    if (planned.contains(id) || shard->IsQuarantined(newest)) continue;
    mlog::Command& skip = skips.emplace_back();
    skip.set_shard(id);
    skip.mutable_skip_handles()->set_seen_handle(ChunkHandle(shard->id(), newest).value());
  }
  // First, because the other commands remove the evidence by which a new leader would try again.
  commands.insert(commands.begin(), skips.begin(), skips.end());
}

bool InheritedSpares::Retain(const Shard& shard, const Draft& draft) {
  if (draft.spare() ? IsSpareQuarantined(shard, draft) : !MayPredateCopy(shard, draft))
    return false;
  const auto chunks = UnsealedChunks(leader_.fleet.replicas, shard, draft);
  for (const auto& [handle, replicas] : chunks) Evacuate(handle, replicas);
  bool has_data = !chunks.empty() || draft.sealed_count() > 0;
  shard.drafts().ForEachPart(draft.id, 0, [&](const Draft&) {
    has_data = true;
    return false;
  });
  if (has_data && leader_.fleet.IsSettled(shard.id()) && !std::exchange(logged_, true)) {
    LogInfo("master.interrupted_writes_kept",
            {{"text",
              "a crash interrupted some writes, or this metadata is an old copy; their chunks are "
              "kept until 'ballast fsck --purge all'"}});
  }
  return has_data || AwaitsReport(shard.id());
}

void InheritedSpares::Tick() {
  const SteadyTime now = leader_.Now();
  if (now < next_pass_) return;
  next_pass_ = now + kEvacuationInterval;
  auto earlier = std::exchange(unsealed_since_, {});
  blocked_.clear();
  if (std::ranges::none_of(leader_.fleet.Servers().servers(), &ServerView::draining)) {
    return moving_.clear();
  }
  for (const ShardId id : leader_.catalog().owned_shards()) {
    const Shard& shard = *leader_.machine().FindShard(id);
    const auto visit = [&](const Draft& draft) {
      for (const auto& [handle, replicas] : UnsealedChunks(leader_.fleet.replicas, shard, draft)) {
        const SteadyTime since = earlier.try_emplace(handle, now).first->second;
        unsealed_since_.emplace(handle, since);
        if (now - since >= kSealedWithin && !shard.IsQuarantined(handle.sequence())) {
          Evacuate(handle, replicas);
        }
      }
    };
    shard.drafts().ForEach(visit);
    for (const auto& [number, spare] : shard.drafts().spares()) visit(spare);
  }
}

bool InheritedSpares::MayPredateCopy(const Shard& shard, const Draft& draft) {
  return absl::c_any_of(shard.drafts().spares(), [&](const auto& entry) {
    const Draft& spare = entry.second;
    const uint64_t handed_out_until_ms = spare.due_ms() - spare.expiry_ms;
    return draft.renewed_ms <= handed_out_until_ms && !leader_.spares.IsOwn(spare.id) &&
           !IsSpareQuarantined(shard, spare) &&
           (!leader_.fleet.IsSettled(shard.id()) ||
            !UnsealedChunks(leader_.fleet.replicas, shard, spare).empty());
  });
}

bool InheritedSpares::RetainsSealedChunks() {
  const uint64_t now_ms = leader_.proposer().NowMs();
  bool found = false;
  for (const ShardId id : leader_.catalog().owned_shards()) {
    const Shard& shard = *leader_.machine().FindShard(id);
    shard.drafts().ForEach([&](const Draft& draft) {
      found |= draft.due_ms() <= now_ms && draft.sealed_count() > 0 && MayPredateCopy(shard, draft);
    });
  }
  return found;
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
  const auto unchecked = [&](size_t count) {
    return Move{count, FreshChecks(commands.ledger.last_id()), leader_.Now() + kCheckAgeMax};
  };
  Move& move = moving_.try_emplace(handle, unchecked(replicas.size())).first->second;
  EvacuationStep step = PlanEvacuation(view, *leaving, replicas, move.replicas, leader_.rng());
  if (!step.deletes && !step.copy_to.has_value()) blocked_.insert(leaving->server);
  std::erase_if(step.relies_on,
                [&](ServerIndex server) { return move.checks.IsIntact(server, handle); });
  for (const ServerIndex server : step.relies_on) commands.Verify(server, handle);
  if (!step.relies_on.empty()) return;
  if (step.copy_to.has_value()) {
    v1::Command::Replicate order;
    *order.add_sources() = fleet.LocationOf(*fleet.directory().Find(leaving->server));
    order.set_length_bytes(leaving->facts.length_bytes);
    order.set_crc32c(leaving->facts.crc32c);
    order.set_traffic(v1::TRAFFIC_CLASS_REBALANCE);
    commands.Replicate(*step.copy_to, handle, std::move(order));
  } else if (step.deletes && leader_.Now() <= move.checks_expire) {
    const uint64_t sent = commands.Delete(leaving->server, handle, leaving->facts.length_bytes,
                                          v1::Command::Delete::CAUSE_GARBAGE);
    if (sent == 0) return;
  }
  move = unchecked(move.replicas);  // a later Delete needs its own checks
}

void InheritedSpares::OnIntact(ServerIndex server, ChunkHandle handle, uint64_t command_id) {
  const auto move = moving_.find(handle);
  if (move != moving_.end()) move->second.checks.OnIntact(server, handle, command_id);
}

void InheritedSpares::OnUnsound(ServerIndex server, ChunkHandle handle) {
  const auto move = moving_.find(handle);
  if (move != moving_.end()) move->second.checks.OnUnsound(server, handle);
}

void InheritedSpares::OnSessionEnded(ServerIndex server) {
  for (auto& [handle, move] : moving_) move.checks.OnSessionEnded(server);
}

void InheritedSpares::Purge(absl::AnyInvocable<void(absl::Status)> done) {
  std::vector<mlog::Command> commands;
  const uint64_t now_ms = leader_.proposer().NowMs();
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    mlog::Command command = CommandFor(shard);
    const Shard& owned = *leader_.machine().FindShard(shard);
    for (const auto& [id, spare] : owned.drafts().spares()) {
      if (spare.due_ms() <= now_ms &&
          !UnsealedChunks(leader_.fleet.replicas, owned, spare).empty()) {
        command.mutable_expire_drafts()->add_draft_ids(id.value());
      }
    }
    if (command.has_expire_drafts()) commands.push_back(std::move(command));
  }
  ProposeAll(leader_.proposer(), std::move(commands),
             [done = std::move(done)](const ProposedResults& results) mutable {
               done(FirstLogFailure(results));
             });
}

}  // namespace ballast::master
