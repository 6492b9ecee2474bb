// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/stripe_placement.h"

#include <algorithm>
#include <bit>
#include <map>
#include <numeric>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"

namespace ballast::master {
namespace {

// One fragment, in the fixed-point arithmetic of shares.
constexpr uint64_t kWholeShare = uint64_t{1} << 24;

struct Claim {
  double weight = 0;  // positive unless `most` is 0
  uint32_t most = 0;
};

template <typename T>
void Shuffle(std::vector<T>& items, Rng& rng) {
  for (size_t left = items.size(); left > 1; --left)
    std::swap(items[left - 1], items[rng.Below(left)]);
}

// Divides `total` in proportion to the weights. What exceeds a claim's limit goes to the others.
std::vector<uint64_t> DivideShares(const std::vector<Claim>& claims, uint32_t total) {
  std::vector<size_t> order;
  double weight_left = 0;
  for (size_t i = 0; i < claims.size(); ++i) {
    if (claims[i].most > 0) order.push_back(i);
    weight_left += claims[i].weight;
  }
  std::stable_sort(order.begin(), order.end(), [&](size_t a, size_t b) {
    return claims[a].weight / claims[a].most > claims[b].weight / claims[b].most;
  });
  std::vector<uint64_t> shares(claims.size());
  uint64_t left = total * kWholeShare;
  for (const size_t i : order) {
    const double part = claims[i].weight / std::max(weight_left, claims[i].weight);
    shares[i] = std::min(static_cast<uint64_t>(static_cast<double>(left) * part),
                         claims[i].most * kWholeShare);
    left -= shares[i];
    weight_left -= claims[i].weight;
  }
  for (const size_t i : order) {  // what rounding has left over
    const uint64_t more = std::min(left, claims[i].most * kWholeShare - shares[i]);
    shares[i] += more;
    left -= more;
  }
  return shares;
}

// Systematic sampling: each claim gets its share rounded up or down, and on average exactly its share.
// Requires: the limits add up to at least `total`.
std::vector<uint32_t> DrawCounts(const std::vector<Claim>& claims, uint32_t total, Rng& rng) {
  const std::vector<uint64_t> shares = DivideShares(claims, total);
  std::vector<size_t> order(claims.size());
  std::iota(order.begin(), order.end(), 0);
  Shuffle(order, rng);
  std::vector<uint32_t> counts(claims.size());
  uint64_t at = rng.Below(kWholeShare);
  for (const size_t i : order) {
    counts[i] = static_cast<uint32_t>((at + shares[i]) / kWholeShare - at / kWholeShare);
    at += shares[i];
  }
  return counts;
}

struct Disk {
  ServerIndex server;
  uint64_t free_bytes = 0;
};

// Empty if the stripe does not fit. Takes its space from the disks.
std::vector<ServerIndex> PlaceStripe(std::vector<std::vector<Disk>>& domains,
                                     const StripesToPlace& request, Rng& rng) {
  std::vector<Claim> claims;
  uint32_t places = 0;
  for (std::vector<Disk>& disks : domains) {
    std::erase_if(disks,
                  [&](const Disk& disk) { return disk.free_bytes < request.fragment_bytes; });
    Claim& claim = claims.emplace_back();
    for (const Disk& disk : disks) claim.weight += static_cast<double>(disk.free_bytes);
    claim.most = std::min<uint32_t>(disks.size(), request.per_domain);
    places += claim.most;
  }
  std::vector<ServerIndex> servers;
  if (places < request.fragments) return servers;
  const std::vector<uint32_t> counts = DrawCounts(claims, request.fragments, rng);
  for (size_t domain = 0; domain < domains.size(); ++domain) {
    if (counts[domain] == 0) continue;
    claims.clear();
    for (const Disk& disk : domains[domain])
      claims.push_back({static_cast<double>(disk.free_bytes), 1});
    const std::vector<uint32_t> chosen = DrawCounts(claims, counts[domain], rng);
    for (size_t i = 0; i < chosen.size(); ++i) {
      if (chosen[i] == 0) continue;
      domains[domain][i].free_bytes -= request.fragment_bytes;
      servers.push_back(domains[domain][i].server);
    }
  }
  Shuffle(servers, rng);
  return servers;
}

}  // namespace

Chains PlaceStripes(absl::Span<const PlacementCandidate> candidates, const StripesToPlace& request,
                    Rng& rng) {
  CHECK_GT(request.fragment_bytes, 0u);
  std::map<absl::string_view, size_t> numbers;
  std::vector<std::vector<Disk>> domains;
  for (const PlacementCandidate& candidate : candidates) {
    if (candidate.avoid || candidate.avoid_machine) continue;
    const size_t domain = numbers.try_emplace(candidate.domain, domains.size()).first->second;
    domains.resize(numbers.size());
    domains[domain].push_back({candidate.server, candidate.free_bytes});
  }
  Chains stripes;
  while (stripes.size() < request.stripe_count) {
    std::vector<ServerIndex> servers = PlaceStripe(domains, request, rng);
    if (servers.empty()) break;
    stripes.push_back(std::move(servers));
  }
  return stripes;
}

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
