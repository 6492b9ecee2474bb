// SPDX-License-Identifier: Apache-2.0
// Where a leader places new chunks and stripes, and when it makes their writers wait for space.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/master/fleet/placement.h"
#include "services/master/leader/leader.h"
#include "services/master/maintenance/reclaimable_space.h"
#include "services/master/metadata/history/deleted_entries.h"

namespace ballast::master {
namespace {

// A write that one server will refuse takes no space. Promises for its retries would block the others.
void PromiseIfAccepted(Fleet& fleet, const std::vector<ServerIndex>& servers, uint64_t bytes,
                       SteadyTime now) {
  for (const ServerIndex server : servers) {
    if (fleet.AvailableBytes(server) < bytes) return;
  }
  for (const ServerIndex server : servers) fleet.Promise(server, bytes, now);
}

Placement PlacementOn(const Fleet& fleet, const std::vector<ServerIndex>& servers) {
  Placement placement;
  for (const ServerIndex server : servers) {
    placement.push_back(fleet.LocationOf(*fleet.directory().Find(server)));
  }
  return placement;
}

// Moves each chain to the servers that its writer prefers, if they can take it and `is_safe` agrees.
// `data_fragments`: k for stripes, 0 for replicas.
void FollowPreferences(const PlacementRequest& request, uint32_t data_fragments, uint64_t bytes,
                       absl::FunctionRef<bool(absl::Span<const ServerIndex>)> is_safe,
                       std::vector<PlacementCandidate>& candidates, Chains& chains) {
  for (size_t i = 0; i < std::min(chains.size(), request.preferred.size()); ++i) {
    const v1::PreferredServers& preferred = request.preferred[i];
    std::vector<ServerIndex> servers;
    for (const uint32_t index : preferred.server_indexes()) servers.emplace_back(index);
    if (data_fragments == 0 && servers.size() > chains[i].size()) servers.resize(chains[i].size());
    if (preferred.data_fragments() == data_fragments && servers.size() == chains[i].size() &&
        is_safe(servers) && TakeServers(absl::MakeSpan(candidates), servers, bytes)) {
      chains[i] = std::move(servers);
    }
  }
}

}  // namespace

std::optional<Chains> Leader::PlaceAtHome(const PlacementRequest& request, ChunksToPlace wish,
                                          std::vector<PlacementCandidate>& candidates) {
  const StorageClass of = request.storage_class;
  if (fleet.directory().classes().tier(of) == 0) return std::nullopt;
  candidates = fleet.HomeCandidates(of, request.chunk_bytes, request.avoid_server_ids);
  std::erase_if(candidates,
                [](const PlacementCandidate& disk) { return disk.avoid || disk.avoid_machine; });
  safety.UseDomainsAsZones(candidates);
  wish.required_replicas = wish.wanted_replicas;
  absl::StatusOr<Chains> chains =
      PlaceChunksIn(fleet.copysets(), candidates, fleet.Census(), wish, rng_);
  const auto is_complete = [&](const std::vector<ServerIndex>& chain) {
    return safety.IsComplete(chain, wish.wanted_replicas, of);
  };
  if (!chains.ok() || !std::ranges::all_of(*chains, is_complete)) return std::nullopt;
  return *std::move(chains);
}

absl::StatusOr<Chains> Leader::PlaceAnywhere(const PlacementRequest& request,
                                             const ChunksToPlace& wish,
                                             std::vector<PlacementCandidate>& candidates) {
  ASSIGN_OR_RETURN(candidates,
                   safety.Candidates(request.write(), request.avoid_server_ids, Now(), rng_));
  bundles.KeepWorkingSpace(candidates);
  if (!headroom.Admit(candidates, request.wanted_replicas)) {
    // With a delay, so that the writer does not call ReclaimSpace.
    return RetryError(v1::REASON_NO_SPACE, "the space of deleted objects is being reclaimed", 100);
  }
  space.OnPlacement(candidates, wish);
  const uint64_t bytes = uint64_t{request.chunk_bytes} * wish.chunk_count;
  HideFullDisks(
      absl::MakeSpan(candidates), request.wanted_replicas, [&](const PlacementCandidate& disk) {
        // The margin is for what was written since the report.
        return disk.free_bytes < bytes || fleet.AvailableBytes(disk.server) <
                                              bytes + WorkingSpaceBytes(disk.capacity_bytes) / 2;
      });
  absl::StatusOr<Chains> chains =
      PlaceChunksIn(fleet.copysets(), candidates, fleet.Census(), wish, rng_);
  if (!chains.ok()) {
    if (ReasonOf(chains.status()) != v1::REASON_NO_SPACE) return chains.status();
    space.OnRefusal(candidates, wish);
    return MakeError(v1::REASON_NO_SPACE, absl::StrCat(chains.status().message(), RoomToCome()));
  }
  if (request.wanted_replicas > 1 && !chains->empty() &&
      fleet.AwaitsAnotherZone(chains->front(), request.avoid_server_ids, Now())) {
    return NotReadyError("waiting for heartbeats from the chunk servers of a second zone",
                         kHeartbeatsRetry);
  }
  return chains;
}

absl::StatusOr<std::vector<Placement>> Leader::PlaceChunks(const PlacementRequest& request) {
  if (!fleet.directory().known()) {
    return RegistryUnknown();
  }
  // A copy asks for many chunks at once, which need not all fit as replicas. So each gets its chain by itself.
  const uint32_t together = request.preferred.empty() ? request.chunk_count : 1;
  const ChunksToPlace wish{together, request.wanted_replicas, request.required_replicas,
                           request.chunk_bytes};
  safety.OnFailures(request.draft, request.failed_ids, Now());
  const ChunkWrite write = request.write();
  std::vector<PlacementCandidate> candidates;
  std::optional<Chains> chains = PlaceAtHome(request, wish, candidates);
  if (!chains.has_value()) {
    ASSIGN_OR_RETURN(chains, PlaceAnywhere(request, wish, candidates));
  }
  while (chains->size() < request.chunk_count) {
    ASSIGN_OR_RETURN(const Chains next,
                     PlaceChunksIn(fleet.copysets(), candidates, fleet.Census(), wish, rng_));
    chains->push_back(next.front());
  }
  FollowPreferences(
      request, 0, request.chunk_bytes,
      [&](absl::Span<const ServerIndex> servers) { return safety.MaySeal(write, servers, Now()); },
      candidates, *chains);
  std::vector<Placement> placements;
  for (const std::vector<ServerIndex>& chain : *chains) {
    if (!request.is_fallback) PromiseIfAccepted(fleet, chain, request.chunk_bytes, Now());
    placements.push_back(PlacementOn(fleet, chain));
  }
  return placements;
}

std::vector<Placement> Leader::PlaceStripes(const PlacementRequest& request,
                                            ErasureProfile profile) {
  const StripeGeometry geometry{profile, request.chunk_bytes};
  if (!profile.coded() || !geometry.valid()) return {};
  const StorageClass of = request.storage_class;
  std::vector<PlacementCandidate> candidates =
      fleet.StripeCandidates({{}, request.wanted_replicas, of}, profile.fragments(),
                             geometry.piece_bytes(), request.avoid_server_ids);
  bundles.KeepWorkingSpace(candidates);
  if (!headroom.Admit(candidates, profile.fragments())) return {};
  const StripesToPlace wish{request.chunk_count, profile.fragments(),
                            conversions.policy().FragmentsPerDomain(profile, of),
                            geometry.piece_bytes()};
  Chains stripes = PlaceStripesIn(fleet.copysets(), candidates, wish, rng_);
  FollowPreferences(
      request, profile.data, wish.fragment_bytes,
      [&](absl::Span<const ServerIndex> servers) {
        return safety.MaySealStripe(servers, conversions.policy(), of);
      },
      candidates, stripes);
  std::vector<Placement> placements;
  for (const std::vector<ServerIndex>& stripe : stripes) {
    PromiseIfAccepted(fleet, stripe, wish.fragment_bytes, Now());
    placements.push_back(PlacementOn(fleet, stripe));
  }
  return placements;
}

std::string Leader::RoomToCome() const {
  std::string text;
  if (const uint64_t bytes = machine().SumDoomed().disk_bytes; bytes > 0)
    absl::StrAppend(&text, "; ", FormatBytes(bytes), " of deleted objects are being reclaimed");
  uint64_t kept = 0;
  machine().ForEachShard([&](const Shard& shard) { kept += ObjectBytesThatStay(shard.deleted()); });
  if (kept > 0) {
    absl::StrAppend(&text, "; the undo windows of buckets hold ", FormatBytes(kept),
                    ", which 'ballast free' erases");
  }
  return text;
}

}  // namespace ballast::master
