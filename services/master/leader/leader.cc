// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/leader.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "common/base/log.h"
#include "common/types/error.h"
#include "services/master/fleet/placement.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/events/event_calls.h"

namespace ballast::master {
namespace {

constexpr size_t kComplaintsMax = 4096;
// Looked at in one tick.
constexpr size_t kGarbageExaminedMax = 4096;
constexpr size_t kLocationsExaminedMax = 2048;
constexpr size_t kLocationChangesMax = 512;
// Proposed at once.
constexpr size_t kSkipsMax = 512;
// Chunk servers probe their leader, and so find its successor at once.
constexpr absl::Duration kFirstHeartbeatsWithin = absl::Seconds(2);

}  // namespace

absl::Status RegistryUnknown() {
  return NotReadyError("the registry of chunk servers has not come from shardctl yet",
                       absl::Milliseconds(500));
}

mlog::Command TrimCommand(ChunkHandle handle, ServerIndex server, uint32_t keep) {
  mlog::Command command = CommandFor(handle.shard());
  command.mutable_trim()->set_handle(handle.value());
  command.mutable_trim()->set_server_index(server.value());
  command.mutable_trim()->set_keep_replicas(keep);
  return command;
}

Leader::Leader(const LeaderContext& context, RaftTerm term) : context_(context), term_(term) {
  context_.machine.SetObserver(this);
  expiry.KeepDraftsIf([this](const Shard& shard, const Draft& draft) {
    return !spares.Release(draft.id) && inherited_spares.Retain(shard, draft);
  });
  expiry.Start();
  history.Start();
  OnRegistryChanged();
  receiver.StepSoon();
  tick_.After(fleet.liveness.limits().tick());
}

Leader::~Leader() {
  expiry.Stop();
  context_.machine.SetObserver(nullptr);
}

void Leader::End(const absl::Status& why) {
  copies.End(why);
  heartbeats.CloseAll(why);
}

void Leader::OnRegistryChanged() {
  const ServerDirectory& directory = context_.directory;
  for (const ServerIndex server : fleet.OnRegistryChanged(Now())) {
    heartbeats.DropServer(server);
  }
  safety.OnRegistryChanged();
  CopyLimits limits = copies.scheduler.limits();
  limits.start_timeout = fleet.liveness.limits().window() * 2;
  limits.absence_timeout = fleet.liveness.limits().interval * 2;
  copies.scheduler.SetLimits(limits);
  if (directory.known()) {
    expiry.SetSessionIdle(directory.settings().session_idle_ms());
    expiry.SetGrace(directory.settings().grace_ms());
    history.SetDefaultWindow(directory.settings().grace_ms());
  }
  repair.OnRegistryChanged();
  conversions.UpdatePolicy();
}

uint32_t Leader::HeatEpoch() const {
  return static_cast<uint32_t>(absl::ToInt64Seconds(Now().SinceOrigin()) /
                               absl::ToInt64Seconds(kHeatHalfLife));
}

v1::Fence Leader::FenceOf(ShardId shard) const {
  const Shard* const found = machine().FindShard(shard);
  v1::Fence fence;
  fence.set_config_version(found == nullptr ? 0 : found->fence_version());
  fence.set_term(term_.value());
  return fence;
}

// --- ticks ---------------------------------------------------------------------------------------

void Leader::Tick() {
  tick_.After(fleet.liveness.limits().tick());
  SeeLiveness();
  commands.Tick();
  fleet.ExpirePromises(Now());
  safety.Expire(
      [this](DraftId id) {
        const Shard* const shard = machine().FindShard(ChunkHandle(id.value()).shard());
        const Draft* const draft = shard == nullptr ? nullptr : shard->drafts().Find(id);
        return draft != nullptr && !draft->finished();
      },
      Now());
  SkipHandles();
  DeleteGarbage();
  for (const Complaint& complaint : std::exchange(complaints_, {})) {
    commands.Verify(complaint.server, complaint.handle);
    scrub.Suspect(complaint.handle);
  }
  copies.Step();
  repair.Tick();
  rebalance.Tick();
  conversions.Tick();
  bundles.Tick();
  scrub.Tick();
  adoption.Tick();
  parity_adoption.Tick();
  inherited_spares.Tick();
  commands.Flush();
  CorrectLocations();
  default_replicas.Tick();
  expendable.Tick();
  migrations.Tick();
  sender.Tick();
  receiver.Step();
}

void Leader::SeeLiveness() {
  fleet.liveness.Tick(Now());
  for (const Liveness::Transition& change : fleet.liveness.TakeTransitions()) {
    repair.OnTransition(change);
    const v1::RegisteredServer* const server = fleet.directory().Find(change.server);
    const bool matters = change.to == LivenessState::kDead || change.from == LivenessState::kDead;
    Log(matters ? LogLevel::kWarning : LogLevel::kInfo, "master.server_liveness",
        {{"server", server == nullptr ? std::string() : server->server_id()},
         {"index", change.server.value()},
         {"from", LivenessName(change.from)},
         {"to", LivenessName(change.to)}});
  }
}

void Leader::SkipHandles() {
  if (skipping_) {
    return;
  }
  std::vector<mlog::Command> skips;
  for (const ChunkHandle chunk : fleet.replicas.ChunksAbove()) {
    // One that is further away is no newer chunk of ours: its shard is left as it is.
    const uint64_t reach = catalog_.marks(chunk.shard()).allocated + Shard::kSkippedHandles;
    if (chunk.sequence() <= reach && skips.size() < kSkipsMax) {
      mlog::Command& skip = skips.emplace_back(CommandFor(chunk.shard()));
      skip.mutable_skip_handles()->set_seen_handle(chunk.value());
    }
  }
  if (skips.empty()) {
    return;
  }
  PlanQuarantineOfSpares(machine(), skips);
  skipping_ = true;
  ProposeAll(proposer(), std::move(skips), life_.Guard([this](const ProposedResults& results) {
    skipping_ = false;  // what was lost or refused is found again
    const auto done = absl::c_count_if(results, WasExecuted);
    if (done > 0) {
      LogWarning("master.old_metadata",
                 {{"shards", done},
                  {"text", "chunk servers hold newer chunks than it knows; all are kept"}});
    }
  }));
}

void Leader::DeleteGarbage() {
  // Handles come shard by shard, so one answer serves many of them.
  std::optional<std::pair<ShardId, bool>> settled;
  const auto is_settled = [&](ShardId shard) {
    if (!settled.has_value() || settled->first != shard) {
      // What the backup had deleted may have been restored and bundled since.
      settled.emplace(shard, fleet.IsSettled(shard) && !parity_adoption.Awaits(shard));
    }
    return settled->second;
  };
  const auto is_alive = [&](ServerIndex server) {
    return fleet.liveness.state(server) == LivenessState::kAlive;
  };
  const uint64_t last_id = commands.ledger.last_id();
  garbage.Step(fleet.replicas, catalog_, {is_alive, is_settled}, kGarbageExaminedMax,
               [&](const GarbageReplica& replica) {
                 commands.Delete(replica.server, replica.handle, replica.length_bytes,
                                 v1::Command::Delete::CAUSE_GARBAGE);
                 space.OnProgress();
               });
  // While the servers keep up, ticks must not limit the rate.
  if (commands.ledger.last_id() - last_id >= kGarbageExaminedMax / 2) {
    commands.Flush();
    more_garbage_.After(absl::Milliseconds(20));
  }
}

void Leader::CorrectLocations() {
  if (proposed_ > 0) {
    return;
  }
  const auto liveness = [&](ServerIndex server) { return fleet.liveness.state(server); };
  const auto heartbeat_count = [&](ServerIndex server) {
    return fleet.liveness.heartbeat_count(server);
  };
  const std::vector<LocationChange> changes = locations.Step(
      fleet.replicas, catalog_,
      {liveness, heartbeat_count, Now(), fleet.liveness.limits().interval * 2, &fleet.wrong_parity},
      kLocationsExaminedMax, kLocationChangesMax);
  std::vector<mlog::Command> corrections;  // one a shard
  for (const LocationChange& change : changes) {
    const uint32_t shard = change.handle.shard().value();
    if (corrections.empty() || corrections.back().shard() != shard) {
      corrections.emplace_back().set_shard(shard);
    }
    auto* const logged = corrections.back().mutable_update_locations()->add_changes();
    logged->set_handle(change.handle.value());
    for (ServerIndex server : change.add) {
      logged->add_add_servers(server.value());
    }
    for (ServerIndex server : change.drop) {
      logged->add_drop_servers(server.value());
    }
  }
  proposed_ = corrections.size();
  for (mlog::Command& command : corrections) {
    // Lost or refused: derived again from the same facts.
    proposer().Propose(std::move(command),
                       life_.Guard([this](const absl::StatusOr<mlog::Result>&) { --proposed_; }));
  }
}

// --- events --------------------------------------------------------------------------------------

void Leader::OnSessionEnded(ServerIndex server) {
  safety.OnSessionEnded(server);
  commands.OnSessionEnded(server);
  copies.trims.OnSessionEnded(server);
  conversions.OnSessionEnded(server);
  bundles.OnSessionEnded(server);
  adoption.OnSessionEnded(server);
  inherited_spares.OnSessionEnded(server);
}

void Leader::OnUnsound(ServerIndex server, ChunkHandle handle) {
  copies.trims.OnUnsound(server, handle);
  bundles.OnUnsound(server, handle);
  adoption.OnUnsound(server, handle);
  inherited_spares.OnUnsound(server, handle);
}

void Leader::OnListed(ServerIndex server, const ReplicaMap::Ingested& ingested) {
  fleet.KeepPromises(server, ingested.appeared);
  locations.Note(ingested.odd);
  conversions.OnReport();
  bundles.OnReport();
  for (const ChunkHandle handle : ingested.odd) {
    OnUnsound(server, handle);
  }
}

void Leader::CountReads(ChunkHandle handle, uint64_t reads) {
  bundles.OnClientReads(reads);
  if (ChunkTable* const table = catalog_.chunks(handle.shard())) {
    table->AddReads(handle.sequence(), reads, HeatEpoch(), rng_);
  }
}

void Leader::OnChunkAdded(ChunkHandle handle, ChunkRecord& record) {
  fleet.replicas.OnChunkSealed(handle, record);
  if (record.stripe().has_value()) return;
  const ServerList servers = record.LoggedServers();
  safety.OnSealed(servers);
  if (!safety.IsComplete(servers, record.wanted_replicas(), record.storage_class())) {
    repair.OnShortWrite(handle);
  }
}

void Leader::OnLocationsChanged(ChunkHandle handle, ChunkRecord& record) {
  // Live flags stay as reported, whatever the log says of locations. But with a location a slot may
  // have gone that a reported replica found taken.
  fleet.replicas.OnChunkAdded(handle, record);
}

void Leader::OnTrimsChanged(ChunkHandle handle) { copies.trims.Note(handle); }

void Leader::OnChunkRemoved(ChunkHandle handle, const ChunkRecord& record) {
  fleet.replicas.OnChunkRemoved(handle, record);
}

void Leader::OnBundleChanged(ShardId shard, const Bundle& bundle) {
  repair.OnBundleChanged(shard, bundle);
  bundles.OnBundleChanged(shard, bundle);
}

void Leader::OnShardReplaced(ShardId shard) {
  catalog_.Invalidate();
  fleet.OnShardReplaced(shard);
  if (catalog_.chunks(shard) != nullptr) heartbeats.OnShardAcquired();
  copies.trims.NoteShard(shard);
  // A late response must not revoke a trim for which another group has sent a delete since.
  commands.ledger.CancelAll(CommandKind::kKeep, shard);
  conversions.OnShardReplaced(shard);
  bundles.Rescan(shard);
  reservations.OnShardReplaced(shard, Now());
  receiver.StepSoon();
}

void Leader::OnKeyChanged(ShardId shard, const mlog::QueuedEvent& change) {
  v1::Event event;
  FillEvent(shard, change, event);
  change_feed.Add(event);
}

void Leader::OnObjectChanged(ShardId shard, absl::string_view key, Generation generation) {
  conversions.OnObjectChanged(shard, key, generation);
  bundles.OnObjectChanged(shard, key, generation);
}

// --- placement -----------------------------------------------------------------------------------

v1::Stripe Leader::DescribeStripe(ChunkHandle chunk) {
  return master::DescribeStripe(machine().FindShard(chunk.shard())->chunks(), chunk,
                                std::bind_front(&Leader::ReadableReplicas, this));
}

v1::Bundle Leader::DescribeBundle(ShardId shard, const Bundle& bundle) {
  return master::DescribeBundle(machine().FindShard(shard)->chunks(), shard, bundle,
                                std::bind_front(&Leader::ReadableReplicas, this));
}

std::vector<v1::ReplicaLocation> Leader::ReadableReplicas(ChunkHandle handle,
                                                          const ChunkRecord& record) {
  using Choice = std::tuple<ReadRank, uint64_t, const v1::RegisteredServer*>;
  absl::InlinedVector<Choice, ChunkRecord::kSlots> choices;
  const Shard* const shard = machine().FindShard(handle.shard());
  const TrimSet* const trims = shard == nullptr ? nullptr : &shard->trims();
  record.ForEachReplica([&](ServerIndex index, uint8_t flags) {
    const v1::RegisteredServer* const server = fleet.directory().Find(index);
    if (server == nullptr || (trims != nullptr && trims->Contains(handle.sequence(), index))) {
      return;
    }
    const ReadRank rank = RankReplica(fleet.liveness.state(index),
                                      fleet.replicas.IsKnown(index, handle.shard()), flags);
    if (rank != ReadRank::kNone) {
      choices.emplace_back(rank, ReadPreference(handle, index), server);
    }
  });
  std::sort(choices.begin(), choices.end());
  std::vector<v1::ReplicaLocation> readable;
  readable.reserve(choices.size());
  for (const Choice& choice : choices) {
    readable.push_back(fleet.LocationOf(*std::get<const v1::RegisteredServer*>(choice)));
  }
  return readable;
}

bool Leader::AwaitsFirstHeartbeats() const {
  return !fleet.directory().known() || Now() - elected_ < kFirstHeartbeatsWithin;
}

void Leader::ReportBadReplica(ChunkHandle handle, absl::string_view server_id) {
  const v1::RegisteredServer* const server = fleet.directory().FindById(server_id);
  if (server != nullptr && machine().HasChunk(handle) && complaints_.size() < kComplaintsMax) {
    complaints_.insert({handle, ServerIndex(server->server_index())});
  }
}

}  // namespace ballast::master
