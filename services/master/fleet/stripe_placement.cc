// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/stripe_placement.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>
#include <vector>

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

}  // namespace ballast::master
