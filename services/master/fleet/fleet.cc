// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/fleet.h"

#include <algorithm>
#include <iterator>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/types/cluster/server_place.h"
#include "services/master/fleet/copysets.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kZoneWaitMax = absl::Seconds(1);
// What a chunk server needs beyond the length of a chunk: a header, and rounding to blocks.
constexpr uint64_t kReplicaOverheadBytes = KiB(12);

bool IsOnAny(const v1::RegisteredServer& server,
             const std::vector<const v1::RegisteredServer*>& machines) {
  return absl::c_any_of(machines, [&](const auto* other) { return OnSameMachine(server, *other); });
}

LivenessLimits LimitsOf(const v1::Settings& settings) {
  LivenessLimits limits;
  limits.interval = absl::Milliseconds(settings.heartbeat_interval_ms());
  return limits;
}

ServerIndex IndexOf(const v1::RegisteredServer& server) {
  return ServerIndex(server.server_index());
}

}  // namespace

std::string DomainOf(const v1::RegisteredServer& server) {
  return server.zone().empty() ? absl::StrCat("host ", HostOfAddress(server.address()))
                               : server.zone();
}

bool MayTakeReplicas(const v1::RegisteredServer& server) {
  return server.state() == v1::SERVER_STATE_ACTIVE && !server.no_placement();
}

Fleet::Fleet(ChunkCatalog& catalog, const ServerDirectory& directory, SteadyTime now)
    : liveness(LimitsOf(directory.settings()), now),
      replicas(catalog),
      catalog_(catalog),
      directory_(directory) {
  OnRegistryChanged(now);
}

std::vector<ServerIndex> Fleet::OnRegistryChanged(SteadyTime now) {
  ++changes_;
  copysets_ = Copysets::Of(directory_.registry());
  liveness.SetLimits(LimitsOf(directory_.settings()));
  std::vector<ServerIndex> removed;
  for (const v1::RegisteredServer& server : directory_.registry().servers()) {
    const ServerIndex index = IndexOf(server);
    if (server.state() != v1::SERVER_STATE_REMOVED) {
      liveness.OnRegistered(index, server.boot_epoch(), now);
      replicas.SetManaged(index, !server.no_placement());
    } else if (liveness.OnRemoved(index)) {
      replicas.OnServerForgotten(index);
      reports_.erase(index);
      promised_.erase(index);
      awaited_.erase(index);
      removed.push_back(index);
    }
  }
  return removed;
}

void Fleet::OnShardReplaced(ShardId shard) {
  replicas.OnShardReplaced(shard);
  settled_.erase(shard);
}

bool Fleet::IsSettled(ShardId shard) {
  if (settled_.contains(shard)) {
    return true;
  }
  if (!directory_.known()) {
    return false;  // nobody is missing where nobody is known
  }
  const auto is_missing = [&](ServerIndex server) {
    return liveness.state(server) != LivenessState::kDead && !replicas.IsKnown(server, shard);
  };
  // Mostly it is still the one of the last time.
  const auto last = waits_for_.find(shard);
  if (last != waits_for_.end() && is_missing(last->second)) {
    return false;
  }
  for (const v1::RegisteredServer& server : directory_.registry().servers()) {
    if (!server.no_placement() && is_missing(IndexOf(server))) {
      waits_for_[shard] = IndexOf(server);
      return false;
    }
  }
  waits_for_.erase(shard);
  settled_.insert(shard);
  return true;
}

uint32_t Fleet::CountUnsettled() {
  return static_cast<uint32_t>(absl::c_count_if(
      catalog_.owned_shards(), [this](ShardId shard) { return !IsSettled(shard); }));
}

// --- for planners --------------------------------------------------------------------------------

const ClusterView& Fleet::Servers() {
  const uint64_t changes = changes_ + liveness.transition_count();
  if (!view_.has_value() || view_changes_ != changes) {
    view_ = MakeView();
    view_changes_ = changes;
  }
  return *view_;
}

ClusterView Fleet::MakeView() const {
  std::vector<ServerView> servers;
  servers.reserve(static_cast<size_t>(directory_.registry().servers_size()));
  for (const v1::RegisteredServer& entry : directory_.registry().servers()) {
    if (entry.state() == v1::SERVER_STATE_REMOVED) {
      continue;
    }
    const ServerIndex index = IndexOf(entry);
    const LivenessState state = liveness.state(index);
    ServerView& server = servers.emplace_back();
    server.server = index;
    server.zone = entry.zone();
    server.domain = DomainOf(entry);
    server.tier = directory_.TierOf(entry);
    server.managed = !entry.no_placement();
    server.alive = server.managed && state == LivenessState::kAlive;
    server.live = server.alive || (server.managed && state == LivenessState::kSuspect);
    server.away = liveness.IsAway(index);
    server.draining = entry.state() == v1::SERVER_STATE_DRAINING;
    if (const ServerReport* const report = FindReport(index)) {
      server.capacity_bytes = report->capacity_bytes;
      server.used_bytes = TakenBytes(index);
      if (report->available_bytes.has_value()) {
        server.available_bytes =
            std::max(AvailableBytes(index), kReplicaOverheadBytes) - kReplicaOverheadBytes;
      }
      server.utilization_pct = report->utilization_pct;
      server.overfull = report->used_bytes > report->capacity_bytes;
      server.accepts =
          server.alive && MayTakeReplicas(entry) && report->health == v1::SERVER_HEALTH_OK;
    }
  }
  return ClusterView(std::move(servers), copysets_, directory_.classes());
}

const ShardReports* Fleet::ReportsOf(ShardId shard) {
  asked_ = {&replicas.KnownServers(shard), catalog_.trims(shard), catalog_.chunks(shard),
            &wrong_parity};
  return asked_.trims != nullptr && IsSettled(shard) ? &asked_ : nullptr;
}

std::optional<ChunkStatus> Fleet::FindChunk(ChunkHandle handle) const {
  const ShardId shard = handle.shard();
  const ChunkTable* const table = catalog_.chunks(shard);
  const auto record = table == nullptr ? std::nullopt : table->Get(handle.sequence());
  if (!record.has_value()) {
    return std::nullopt;
  }
  const auto judge = [this](ChunkHandle one, const ChunkRecord& its) {
    return JudgeRecord(one, its);
  };
  return StatusWithStripe(*table, handle, *record, judge, &wrong_parity);
}

ChunkStatus Fleet::JudgeRecord(ChunkHandle handle, const ChunkRecord& record) const {
  const ShardId shard = handle.shard();
  const TrimSet& trims = *catalog_.trims(shard);
  ChunkStatus chunk = StatusOfChunk(handle, record, [&](ServerIndex server) {
    const v1::RegisteredServer* const entry = directory_.Find(server);
    const LivenessState state = liveness.state(server);
    return ReplicaHolder{
        .live = entry != nullptr && entry->state() != v1::SERVER_STATE_REMOVED &&
                !entry->no_placement() &&
                (state == LivenessState::kAlive || state == LivenessState::kSuspect),
        .alive = state == LivenessState::kAlive,
        .away = liveness.IsAway(server),
        .draining = entry != nullptr && entry->state() == v1::SERVER_STATE_DRAINING,
        .known = replicas.IsKnown(server, shard),
        .trimmed = trims.Contains(handle.sequence(), server)};
  });
  for (ReplicaStatus& replica : chunk.replicas) {
    replica.current = replicas.IsComplete(replica.server, shard);
  }
  std::ranges::sort(chunk.replicas, {}, &ReplicaStatus::server);
  return chunk;
}

std::optional<ChunkStatus> Fleet::FindSettledChunk(ChunkHandle handle) {
  const ChunkTable* const table = catalog_.chunks(handle.shard());
  const auto record = table == nullptr ? std::nullopt : table->Get(handle.sequence());
  const ShardReports* const reports = !record.has_value() ? nullptr : ReportsOf(handle.shard());
  return reports == nullptr
             ? std::nullopt
             : std::make_optional(StatusOfChunk(Servers(), *reports, handle, *record));
}

// --- placement -----------------------------------------------------------------------------------

std::vector<const v1::RegisteredServer*> Fleet::AvoidedMachines(
    const std::vector<std::string>& avoid_ids) const {
  std::vector<const v1::RegisteredServer*> machines;
  for (absl::string_view id : avoid_ids) {
    const v1::RegisteredServer* const server =
        absl::ConsumePrefix(&id, kMachineOfPrefix) ? directory_.FindById(std::string(id)) : nullptr;
    if (server != nullptr && !IsOnAny(*server, machines)) {
      machines.push_back(server);
    }
  }
  return machines;
}

bool Fleet::AwaitsAnotherZone(const std::vector<ServerIndex>& chain,
                              const std::vector<std::string>& avoid_ids, SteadyTime now) {
  const std::string& zone = directory_.Find(chain.front())->zone();
  if (absl::c_any_of(chain, [&](ServerIndex s) { return directory_.Find(s)->zone() != zone; })) {
    return false;
  }
  const std::vector<const v1::RegisteredServer*> machines = AvoidedMachines(avoid_ids);
  bool awaits = false;
  for (const v1::RegisteredServer& server : directory_.registry().servers()) {
    const ServerIndex index = IndexOf(server);
    if (server.zone() == zone || !MayTakeReplicas(server)) {
      continue;
    }
    const LivenessState state = liveness.state(index);
    if (state == LivenessState::kAlive || state == LivenessState::kDead) {
      continue;
    }
    const uint64_t heartbeats = liveness.heartbeat_count(index);
    auto& [since, heard] = awaited_.try_emplace(index, now, heartbeats).first->second;
    if (std::exchange(heard, heartbeats) != heartbeats) {
      since = now;
    }
    awaits |= now - since < kZoneWaitMax && !IsOnAny(server, machines) &&
              !absl::c_linear_search(avoid_ids, server.server_id());
  }
  return awaits;
}

std::vector<PlacementCandidate> Fleet::Candidates(const std::vector<std::string>& avoid_ids) const {
  const std::vector<const v1::RegisteredServer*> machines = AvoidedMachines(avoid_ids);
  std::vector<PlacementCandidate> candidates;
  for (const v1::RegisteredServer& server : directory_.registry().servers()) {
    const ServerIndex index = IndexOf(server);
    const ServerReport* const report = FindReport(index);
    if (!MayTakeReplicas(server) || report == nullptr || report->health != v1::SERVER_HEALTH_OK ||
        liveness.state(index) != LivenessState::kAlive) {
      continue;
    }
    candidates.push_back({index, server.zone(), FreeBytes(index),
                          absl::c_linear_search(avoid_ids, server.server_id()),
                          report->capacity_bytes, IsOnAny(server, machines), DomainOf(server),
                          directory_.TierOf(server)});
  }
  return candidates;
}

std::vector<PlacementCandidate> Fleet::HomeCandidates(
    StorageClass of, uint64_t bytes, const std::vector<std::string>& avoid_ids) const {
  std::vector<PlacementCandidate> candidates = Candidates(avoid_ids);
  const Tier tier = directory_.classes().tier(of);
  if (tier == 0) return candidates;
  std::erase_if(candidates, [&](const PlacementCandidate& disk) {
    return disk.tier != tier || std::min(disk.free_bytes, AvailableBytes(disk.server)) <
                                    bytes + HeadroomBytes(disk.capacity_bytes);
  });
  return candidates;
}

std::vector<PlacementCandidate> Fleet::StripeCandidates(
    const ReplicaRule& rule, uint32_t fragments, uint64_t bytes,
    const std::vector<std::string>& avoid_ids) const {
  std::vector<PlacementCandidate> home = HomeCandidates(rule.storage_class, bytes, avoid_ids);
  const Tier tier = directory_.classes().tier(rule.storage_class);
  if (tier == 0 || home.size() >= fragments) return home;
  std::vector<PlacementCandidate> all = Candidates(avoid_ids);
  const bool is_full =
      std::cmp_less(home.size(), std::ranges::count(all, tier, &PlacementCandidate::tier));
  return is_full || home.size() < rule.wanted ? all : home;
}

uint64_t Fleet::TakenBytes(ServerIndex server) const {
  const ServerReport* const report = FindReport(server);
  const auto promised = promised_.find(server);
  const uint64_t promised_bytes = promised == promised_.end() ? 0 : promised->second.bytes;
  // What is being written there was promised before.
  return report == nullptr ? promised_bytes
                           : report->used_bytes + std::max(report->incoming_bytes, promised_bytes);
}

uint64_t Fleet::FreeBytes(ServerIndex server) const {
  const ServerReport* const report = FindReport(server);
  return report == nullptr
             ? 0
             : report->capacity_bytes - std::min(TakenBytes(server), report->capacity_bytes);
}

uint64_t Fleet::AvailableBytes(ServerIndex server) const {
  const ServerReport* const report = FindReport(server);
  return report != nullptr && report->available_bytes.has_value() ? *report->available_bytes
                                                                  : FreeBytes(server);
}

ServerCensus Fleet::Census() const {
  ServerCensus census;
  census.min_replicas = directory_.settings().min_replicas();
  for (const v1::RegisteredServer& server : directory_.registry().servers()) {
    if (server.state() == v1::SERVER_STATE_REMOVED) {
      continue;
    }
    ++census.registered;
    const bool may_be_used = MayTakeReplicas(server);
    census.no_placement += server.no_placement() ? 1 : 0;
    switch (liveness.state(IndexOf(server))) {
      case LivenessState::kUnknown:
        census.pending += may_be_used ? 1 : 0;
        break;
      case LivenessState::kAlive: {
        ++census.alive;
        const ServerReport* const report = FindReport(IndexOf(server));
        census.pending +=
            may_be_used && report != nullptr && report->health == v1::SERVER_HEALTH_LOADING ? 1 : 0;
        break;
      }
      case LivenessState::kSuspect:
        ++census.suspect;
        break;
      case LivenessState::kDead:
        ++census.dead;
        break;
    }
  }
  return census;
}

void Fleet::Promised::DropFirst() {
  bytes -= chunks.front().second;
  chunks.pop_front();
}

void Fleet::Promise(ServerIndex server, uint64_t bytes, SteadyTime now) {
  Promised& promised = promised_[server];
  promised.chunks.emplace_back(now + liveness.limits().interval * 3, bytes);
  promised.bytes += bytes;
  ++changes_;
}

void Fleet::KeepPromises(ServerIndex server, uint64_t count) {
  const auto it = promised_.find(server);
  if (it == promised_.end() || count == 0) {
    return;
  }
  for (; count > 0 && !it->second.chunks.empty(); --count) {
    it->second.DropFirst();
  }
  if (it->second.chunks.empty()) {
    promised_.erase(it);
  }
  ++changes_;
}

void Fleet::ExpirePromises(SteadyTime now) {
  for (auto it = promised_.begin(); it != promised_.end();) {
    Promised& promised = it->second;
    while (!promised.chunks.empty() && promised.chunks.front().first <= now) {
      promised.DropFirst();
      ++changes_;
    }
    it = promised.chunks.empty() ? promised_.erase(it) : std::next(it);
  }
}

void Fleet::SetReport(ServerIndex server, ServerReport report) {
  ServerReport& known = reports_[server];
  if (known != report) {
    known = std::move(report);
    ++changes_;
  }
}

const ServerReport* Fleet::FindReport(ServerIndex server) const {
  const auto it = reports_.find(server);
  return it == reports_.end() ? nullptr : &it->second;
}

v1::ReplicaLocation Fleet::LocationOf(const v1::RegisteredServer& server) const {
  const ServerReport* const report = FindReport(IndexOf(server));
  v1::ReplicaLocation location;
  location.set_server_id(server.server_id());
  location.set_server_index(server.server_index());
  location.set_address(report != nullptr && !report->address.empty() ? report->address
                                                                     : server.address());
  return location;
}

bool ServerDirectory::Set(const v1::Registry& registry) {
  if (!std::exchange(recalled_, false) && registry.version() <= registry_.version()) {
    return false;
  }
  Take(registry);
  return true;
}

void ServerDirectory::Recall(const v1::Registry& registry) {
  CHECK(!known());
  Take(registry);
  recalled_ = true;
}

void ServerDirectory::Take(const v1::Registry& registry) {
  registry_ = registry;
  settings_ = registry.settings();
  classes_ = ClassMap(registry);
  by_index_.clear();
  by_id_.clear();
  for (int i = 0; i < registry_.servers_size(); ++i) {
    by_index_[ServerIndex(registry_.servers(i).server_index())] = i;
    by_id_[registry_.servers(i).server_id()] = i;
  }
}

const v1::RegisteredServer* ServerDirectory::Find(ServerIndex index) const {
  const auto it = by_index_.find(index);
  return it == by_index_.end() ? nullptr : &registry_.servers(it->second);
}

const v1::RegisteredServer* ServerDirectory::FindById(absl::string_view server_id) const {
  const auto it = by_id_.find(server_id);
  return it == by_id_.end() ? nullptr : &registry_.servers(it->second);
}

}  // namespace ballast::master
