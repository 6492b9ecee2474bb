// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/bundle_placement.h"

#include <algorithm>
#include <bit>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"

namespace ballast::master {
namespace {

// An augmenting path of a bipartite matching: gives `server` a member, whose keeper then needs another one.
bool AssignKeeper(ServerIndex server, absl::Span<const ServerList> holders, uint32_t& visited,
                  std::vector<ServerIndex>& keepers) {
  for (size_t i = 0; i < holders.size(); ++i) {
    if ((visited >> i & 1) != 0 || !absl::c_linear_search(holders[i], server)) continue;
    visited |= 1u << i;
    if (keepers[i] == ServerIndex(0) || AssignKeeper(keepers[i], holders, visited, keepers)) {
      keepers[i] = server;
      return true;
    }
  }
  return false;
}

std::vector<ServerIndex> PlaceBundleAmong(absl::Span<const PlacementCandidate> candidates,
                                          absl::Span<const ServerList> holders,
                                          const StripesToPlace& request, Rng& rng) {
  // The disks of a drawn stripe come first, so that disks fill as they do with stripes. If no stripe fits,
  // the full disks come first, since they can only keep a member.
  const Chains drawn = PlaceStripes(candidates, request, rng);
  std::vector<std::pair<uint64_t, const PlacementCandidate*>> order;
  order.reserve(candidates.size());
  for (const PlacementCandidate& disk : candidates) {
    const bool first = drawn.empty() ? disk.free_bytes < request.fragment_bytes
                                     : absl::c_linear_search(drawn.front(), disk.server);
    order.emplace_back(first ? rng.Below(1 << 16) : ~disk.free_bytes, &disk);
  }
  absl::c_sort(order);

  std::vector<ServerIndex> servers(request.fragments, ServerIndex(0));
  std::map<absl::string_view, uint32_t> in_domain;
  for (const auto& [rank, disk] : order) {
    uint32_t& count = in_domain[disk->domain];
    uint32_t visited = 0;
    if (count < request.per_domain && AssignKeeper(disk->server, holders, visited, servers))
      ++count;
  }
  auto open = absl::c_find(servers, ServerIndex(0));
  for (const auto& [rank, disk] : order) {
    uint32_t& count = in_domain[disk->domain];
    if (count == request.per_domain || disk->free_bytes < request.fragment_bytes ||
        absl::c_linear_search(servers, disk->server)) {
      continue;
    }
    ++count;
    *open = disk->server;
    open = absl::c_find(servers, ServerIndex(0));
    if (open == servers.end()) return servers;
  }
  return {};
}

// The sets that have a replica of some member; those with the most members first.
std::vector<Copysets::Id> RankSetsForBundle(const Copysets& sets,
                                            absl::Span<const ServerList> holders, Rng& rng) {
  std::map<Copysets::Id, uint32_t> members;  // a bit for each
  for (size_t i = 0; i < holders.size(); ++i) {
    for (const ServerIndex server : holders[i]) {
      for (const Copysets::Id set : sets.SetsOf(server)) members[set] |= 1u << i;
    }
  }
  std::vector<Copysets::Id> ranked;
  for (const auto& [set, bits] : members) {
    ranked.push_back(set);
    std::swap(ranked.back(), ranked[rng.Below(ranked.size())]);
  }
  absl::c_stable_sort(ranked, [&](Copysets::Id a, Copysets::Id b) {
    return std::popcount(members[a]) > std::popcount(members[b]);
  });
  return ranked;
}

}  // namespace

std::vector<ServerIndex> PlaceBundle(const Copysets* sets,
                                     absl::Span<const PlacementCandidate> candidates,
                                     absl::Span<const ServerList> holders,
                                     const StripesToPlace& request, Rng& rng) {
  CHECK_LT(holders.size(), size_t{request.fragments});
  if (sets != nullptr) {
    for (const Copysets::Id set : RankSetsForBundle(*sets, holders, rng)) {
      std::vector<PlacementCandidate> within;
      for (const PlacementCandidate& disk : candidates) {
        if (sets->Contains(set, disk.server)) within.push_back(disk);
      }
      std::vector<ServerIndex> servers = PlaceBundleAmong(within, holders, request, rng);
      if (!servers.empty()) return servers;
    }
  }
  return PlaceBundleAmong(candidates, holders, request, rng);
}

}  // namespace ballast::master
