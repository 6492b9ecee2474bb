// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/rng.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/placement.h"
#include "services/master/maintenance/balance/rebalance_episode.h"
#include "services/master/maintenance/repair/repair_planner.h"

namespace ballast::master {

// Disks and the locations of chunks, changed only by a leader's planners. Every copy succeeds at once.
// A *piece* is a replica or a fragment, and the profile 1+m stands for m + 1 replicas.
class PlacementModel {
 public:
  static constexpr uint32_t kPieceBytes = 16 << 20;

  explicit PlacementModel(ErasureProfile profile) : profile_(profile) {}

  // Each machine is a zone.
  void AddDisk(uint32_t machine, uint64_t pieces) {
    v1::RegisteredServer server;
    server.set_zone(absl::StrCat("m", machine));
    server.set_address(server.zone() + ":1");
    server.set_name(absl::StrCat(disks.size()));
    Register(server, pieces * kPieceBytes);
  }
  // An empty disk takes its place, and its pieces are rebuilt.
  void Replace(ServerIndex lost) {
    v1::RegisteredServer& entry = *registry.mutable_servers(static_cast<int>(lost.value()) - 1);
    entry.set_state(v1::SERVER_STATE_REMOVED);
    Register(entry, disk(lost).capacity_bytes);
    SetAlive(lost, false);
    Evacuate(lost);
  }
  void SetAlive(ServerIndex server, bool alive) {
    disk(server).live = disk(server).alive = disk(server).accepts = alive;
  }

  // Returns how many fitted.
  size_t Write(size_t count) {
    const ClusterView view = View();
    const uint32_t width = profile_.fragments();
    size_t written = 0;
    while (written < count) {
      const auto batch = static_cast<uint32_t>(std::min(count - written, disks.size() / 4 + 1));
      const Chains placed =
          profile_.data > 1
              ? PlaceStripesIn(view.copysets(), Candidates(),
                               {batch, width, view.FragmentsPerDomain(width), kPieceBytes}, rng)
              : PlaceChunksIn(view.copysets(), Candidates(), {}, {batch, width, width, kPieceBytes},
                              rng)
                    .value_or(Chains());
      if (placed.empty()) break;
      for (const auto& holders : placed) {
        for (const ServerIndex server : holders) disk(server).used_bytes += kPieceBytes;
        chunks.push_back(holders);
      }
      written += placed.size();
    }
    return written;
  }

  // Calls visit(chunk, target) for each piece of a dead or draining disk.
  template <typename Visit>
  void PlanEvacuation(ServerIndex from, Visit visit) {
    const ClusterView view = View();
    for (size_t chunk = 0; chunk < chunks.size(); ++chunk) {
      const auto index =
          static_cast<uint32_t>(absl::c_find(chunks[chunk], from) - chunks[chunk].begin());
      if (index == profile_.fragments()) continue;
      visit(chunk, PlanCopy(view, {}, {}, StatusOf(view, chunk, index), rng).value().target);
    }
  }
  void Evacuate(ServerIndex from) {
    PlanEvacuation(from, [&](size_t chunk, ServerIndex to) { Move(chunk, from, to); });
  }

  // One episode, as by `ballast rebalance run`. Returns the number of moves, as does Gather.
  size_t Rebalance() {
    size_t moved = 0;
    for (int plan = 0; plan < RebalanceEpisode::kPlansMax; ++plan) {
      const ClusterView view = View();
      MoveChooser chooser(view, PlanBalanceGoal(view, {.chunk_bytes = kPieceBytes}), SIZE_MAX);
      chooser.EndSurvey();  // all chunks are equally cold
      for (size_t chunk = 0; chunk < chunks.size() && !chooser.done(); ++chunk) {
        for (uint32_t index = 0; index < records(); ++index) {
          if (profile_.data > 1 && !chooser.Sheds(chunks[chunk][index])) continue;
          if (const auto move = chooser.Choose(StatusOf(view, chunk, index), 0)) {
            Move(chunk, move->from, move->to);
            ++moved;
            break;
          }
        }
      }
    }
    return moved;
  }

  size_t Gather() {
    const std::shared_ptr<const Copysets> sets = Sets();
    ClusterView view(disks, sets);
    size_t moved = 0;
    for (size_t chunk = 0; sets != nullptr && chunk < chunks.size(); ++chunk) {
      for (uint32_t index = 0; index < records() && IsScattered(*sets, chunks[chunk]);) {
        const ChunkStatus status = StatusOf(view, chunk, index++);
        if (Assess(view, status).need != ChunkNeed::kGather) continue;
        const PlannedCopy copy = PlanCopy(view, {}, {}, status, rng).value();
        Move(chunk, copy.trim_from, copy.target);
        if (++moved % disks.size() == 0) view = ClusterView(disks, sets);
        index = 0;
      }
    }
    return moved;
  }

  static bool IsScattered(const Copysets& sets, const std::vector<ServerIndex>& holders) {
    return absl::c_none_of(sets.SetsOf(holders.front()), [&](Copysets::Id set) {
      return absl::c_all_of(holders, [&](ServerIndex s) { return sets.Contains(set, s); });
    });
  }
  size_t CountScattered() const {
    const std::shared_ptr<const Copysets> sets = Copysets::Of(registry);
    return absl::c_count_if(chunks,
                            [&](const auto& holders) { return IsScattered(*sets, holders); });
  }

  ServerView& disk(ServerIndex server) { return disks[server.value() - 1]; }
  ClusterView View() const { return ClusterView(disks, Sets()); }
  std::vector<PlacementCandidate> Candidates() const {
    std::vector<PlacementCandidate> candidates;
    for (const ServerView& d : disks) {
      if (d.accepts) {
        candidates.push_back(
            {d.server, d.zone, d.free_bytes(), false, d.capacity_bytes, false, d.domain});
      }
    }
    return candidates;
  }

  // Of a replicated chunk, or of the fragment `index`.
  ChunkStatus StatusOf(const ClusterView& view, size_t chunk, uint32_t index) const {
    ChunkStatus status;
    const uint64_t first = chunk * kFragmentsMax + 1;
    status.handle = ChunkHandle(ShardId(0), first);
    status.length_bytes = kPieceBytes;
    status.wanted_replicas = profile_.fragments() / records();
    if (profile_.data > 1) {
      status.stripe = StripeStatus{status.handle, {first, profile_}, index, {}};
      status.handle = status.stripe->HandleOf(index);
    }
    for (uint32_t i = 0; i < chunks[chunk].size(); ++i) {
      const ServerView& d = *view.Find(chunks[chunk][i]);
      ReplicaStatus replica =
          JudgeReplica(d.server, ChunkRecord::kLogged | ChunkRecord::kLive,
                       {.live = d.live, .alive = d.alive, .draining = d.draining, .known = true});
      replica.position = view.PositionOf(d.server);
      if (status.stripe.has_value()) status.stripe->holders.push_back({i, replica});
      if (!status.stripe.has_value() || i == index) status.replicas.push_back(replica);
    }
    return status;
  }

  bool uses_copysets = true;  // false: as version 1.0
  v1::Registry registry;
  std::vector<ServerView> disks;  // parallel to the registry
  Chains chunks;
  Rng rng{1};

 private:
  uint32_t records() const { return profile_.data > 1 ? profile_.fragments() : 1; }
  std::shared_ptr<const Copysets> Sets() const {
    return uses_copysets ? Copysets::Of(registry) : nullptr;
  }

  void Register(const v1::RegisteredServer& place, uint64_t capacity_bytes) {
    v1::RegisteredServer& server = *registry.add_servers() = place;
    server.set_server_index(registry.servers_size());
    server.set_state(v1::SERVER_STATE_ACTIVE);
    ServerView& added = disks.emplace_back();
    added.server = ServerIndex(server.server_index());
    added.zone = added.domain = server.zone();
    added.capacity_bytes = capacity_bytes;
    SetAlive(added.server, true);
  }
  void Move(size_t chunk, ServerIndex from, ServerIndex to) {
    CHECK(!absl::c_linear_search(chunks[chunk], to));
    *absl::c_find(chunks[chunk], from) = to;
    disk(from).used_bytes -= kPieceBytes;
    disk(to).used_bytes += kPieceBytes;
  }

  const ErasureProfile profile_;
};

}  // namespace ballast::master
