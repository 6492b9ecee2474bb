// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/placement.h"

#include <bit>
#include <cstddef>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/check.h"
#include "common/types/error.h"

namespace ballast::master {
namespace {

// Draws that may hit a server which cannot be used before all are looked at.
constexpr int kQuickDraws = 16;
// Weights are in MiB and bounded, so that their sum fits whatever servers claim.
constexpr uint64_t kWeightMax = uint64_t{1} << 40;
// Chance alone leaves equal servers far apart when they are small or chunks are large. So of a few
// that are drawn the emptiest takes the chunk, among those that are nearly as full as each other;
// one that is much emptier, because it is new, gets no more than its chance.
constexpr int kDraws = 3;
constexpr double kNearlyAsFull = 0.10;  // of the capacity

struct Server {
  ServerIndex index;
  size_t zone = 0;
  uint64_t capacity_bytes = 0;
  uint64_t free_bytes = 0;
  uint64_t weight = 0;
  uint64_t weight_before = 0;  // sum of the weights of those before it

  double free_share() const {
    return static_cast<double>(free_bytes) / static_cast<double>(capacity_bytes);
  }
};

// Which candidates are left out, from most to fewest.
enum class Avoidance { kMachines, kServers, kNone };

bool IsLeftOut(const PlacementCandidate& candidate, Avoidance avoidance) {
  return (candidate.avoid && avoidance != Avoidance::kNone) ||
         (candidate.avoid_machine && avoidance == Avoidance::kMachines);
}

class Chooser {
 public:
  Chooser(absl::Span<const PlacementCandidate> candidates, uint64_t chunk_bytes,
          Avoidance avoidance, Rng& rng)
      : chunk_bytes_(chunk_bytes), rng_(rng) {
    std::map<std::string, size_t, std::less<>> zones;
    for (const PlacementCandidate& c : candidates) {
      if (c.free_bytes < chunk_bytes || IsLeftOut(c, avoidance)) {
        continue;
      }
      const uint64_t weight = std::min(c.free_bytes >> 20, kWeightMax) + 1;
      const size_t zone = zones.try_emplace(c.zone, zones.size()).first->second;
      servers_.push_back({c.server, zone, std::max(c.capacity_bytes, c.free_bytes), c.free_bytes,
                          weight, weight_sum_});
      weight_sum_ += weight;
    }
    zone_count_ = zones.size();
  }

  size_t size() const { return servers_.size(); }

  // A chain of up to `wanted` servers, whose room it takes.
  std::vector<ServerIndex> Choose(uint32_t wanted) {
    chosen_.clear();
    while (chosen_.size() < wanted) {
      std::optional<size_t> next = DrawEmptiest(/*new_zone=*/true);
      if (!next.has_value()) {
        next = DrawEmptiest(/*new_zone=*/false);
      }
      if (!next.has_value()) {
        break;
      }
      chosen_.push_back(*next);
    }
    std::vector<ServerIndex> chain;
    for (size_t i : chosen_) {
      servers_[i].free_bytes -= chunk_bytes_;
      chain.push_back(servers_[i].index);
    }
    return chain;
  }

 private:
  bool Usable(size_t i, bool new_zone) const {
    if (servers_[i].free_bytes < chunk_bytes_) {
      return false;
    }
    return std::none_of(chosen_.begin(), chosen_.end(), [&](size_t c) {
      return c == i || (new_zone && servers_[c].zone == servers_[i].zone);
    });
  }

  std::optional<size_t> DrawEmptiest(bool new_zone) {
    std::optional<size_t> best = Draw(new_zone);
    for (int draw = 1; best.has_value() && draw < kDraws; ++draw) {
      const size_t other = *Draw(new_zone);
      const double emptier = servers_[other].free_share() - servers_[*best].free_share();
      if (emptier > 0 && emptier <= kNearlyAsFull) {
        best = other;
      }
    }
    return best;
  }

  // None if no server is usable.
  std::optional<size_t> Draw(bool new_zone) {
    if (servers_.empty() || (new_zone && chosen_.size() >= zone_count_)) {
      return std::nullopt;
    }
    for (int draw = 0; draw < kQuickDraws; ++draw) {
      const uint64_t at = rng_.Below(weight_sum_);
      const auto after = std::upper_bound(
          servers_.begin(), servers_.end(), at,
          [](uint64_t value, const Server& server) { return value < server.weight_before; });
      const size_t i = static_cast<size_t>(after - servers_.begin()) - 1;
      if (Usable(i, new_zone)) {
        return i;
      }
    }
    return DrawFromAll(new_zone);
  }

  std::optional<size_t> DrawFromAll(bool new_zone) {
    uint64_t sum = 0;
    for (size_t i = 0; i < servers_.size(); ++i) {
      sum += Usable(i, new_zone) ? servers_[i].weight : 0;
    }
    if (sum == 0) {
      return std::nullopt;
    }
    uint64_t at = rng_.Below(sum);
    for (size_t i = 0; i < servers_.size(); ++i) {
      if (!Usable(i, new_zone)) {
        continue;
      }
      if (at < servers_[i].weight) {
        return i;
      }
      at -= servers_[i].weight;
    }
    return std::nullopt;
  }

  const uint64_t chunk_bytes_;
  Rng& rng_;
  std::vector<Server> servers_;
  uint64_t weight_sum_ = 0;
  size_t zone_count_ = 0;
  std::vector<size_t> chosen_;  // of the chain being built
};

std::string CensusText(const ServerCensus& census) {
  return absl::StrCat(
      census.registered, " registered, ", census.alive, " alive, ", census.suspect, " suspect, ",
      census.dead, " dead",
      census.pending > 0 ? absl::StrCat(", ", census.pending, " not ready yet") : std::string(),
      census.no_placement > 0
          ? absl::StrCat(", ", census.no_placement, " registered without placement")
          : std::string());
}

absl::Status TooFewServers(size_t usable, const ServerCensus& census,
                           const ChunksToPlace& request) {
  const std::string facts = absl::StrCat("a chunk needs ", request.required_replicas, " disks and ",
                                         usable, " can take one now (", CensusText(census), ")");
  // A suspect is alive again or dead within three heartbeats.
  if (usable + census.pending + census.suspect >= request.required_replicas) {
    return NotReadyError(absl::StrCat(facts, "; waiting for their heartbeats"), kHeartbeatsRetry);
  }
  std::string advice = "; bring back or add disks";
  if (usable > 0) {
    absl::StrAppend(&advice, ", or accept fewer copies: ballast settings --min-replicas ", usable,
                    " (now ", census.min_replicas, ")");
  }
  return MakeError(v1::REASON_TOO_FEW_SERVERS, facts + advice);
}

absl::Status NoSpace(size_t roomy, size_t usable, const ChunksToPlace& request) {
  return MakeError(
      v1::REASON_NO_SPACE,
      absl::StrCat("a chunk of ", FormatBytes(request.chunk_bytes), " needs space on ",
                   request.required_replicas, request.required_replicas == 1 ? " disk" : " disks",
                   ", but ", usable - roomy, " of ", usable, usable - roomy == 1 ? " is" : " are",
                   " full; free space or add disks"));
}

}  // namespace

absl::StatusOr<Chains> PlaceChunks(absl::Span<const PlacementCandidate> candidates,
                                   const ServerCensus& census, const ChunksToPlace& request,
                                   Rng& rng) {
  CHECK_GE(request.required_replicas, 1u);
  CHECK_LE(request.required_replicas, request.wanted_replicas);
  if (candidates.size() < request.required_replicas) {
    return TooFewServers(candidates.size(), census, request);
  }
  for (const Avoidance avoidance : {Avoidance::kMachines, Avoidance::kServers, Avoidance::kNone}) {
    Chooser chooser(candidates, request.chunk_bytes, avoidance, rng);
    size_t roomy = chooser.size();
    Chains chains;
    while (roomy >= request.required_replicas && chains.size() < request.chunk_count) {
      chains.push_back(chooser.Choose(request.wanted_replicas));
      roomy = chains.back().size();
    }
    if (roomy >= request.required_replicas) {
      return chains;
    }
    if (avoidance == Avoidance::kNone) {
      return NoSpace(roomy, candidates.size(), request);
    }
  }
  return absl::InternalError("unreachable");
}

bool TakeServers(absl::Span<PlacementCandidate> candidates, absl::Span<const ServerIndex> servers,
                 uint64_t bytes) {
  std::vector<PlacementCandidate*> taken;
  for (PlacementCandidate& candidate : candidates) {
    if (std::ranges::contains(servers, candidate.server) && candidate.free_bytes >= bytes &&
        !IsLeftOut(candidate, Avoidance::kMachines)) {
      taken.push_back(&candidate);
    }
  }
  if (taken.size() != servers.size()) return false;
  for (PlacementCandidate* const candidate : taken) candidate->free_bytes -= bytes;
  return true;
}

ReadRank RankReplica(LivenessState server, bool list_known, uint8_t flags) {
  const bool logged = (flags & ChunkRecord::kLogged) != 0;
  const bool reported = list_known && (flags & ChunkRecord::kLive) != 0;
  if ((flags & ChunkRecord::kCorrupt) != 0 || !(logged || reported)) {
    return ReadRank::kNone;
  }
  switch (server) {
    case LivenessState::kAlive:
      return reported ? ReadRank::kLive : ReadRank::kUnconfirmed;
    case LivenessState::kSuspect:
      return ReadRank::kSuspect;
    case LivenessState::kUnknown:
      return ReadRank::kUnknown;
    case LivenessState::kDead:
      return ReadRank::kNone;
  }
  return ReadRank::kNone;
}

uint64_t ReadPreference(ChunkHandle handle, ServerIndex server) {
  // Rendezvous hashing (Thaler, Ravishankar, 1998) with the finaliser of splitmix64: a server that
  // comes or goes changes the first choice only of the chunks it has or had.
  uint64_t z = handle.value() ^ (uint64_t{server.value()} << 32 | server.value());
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
  return z ^ (z >> 31);
}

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

namespace {

// Draws the sets for the chunks of one call, and accounts for the space that they take.
class CopysetDraw {
 public:
  using Servers = std::vector<ServerIndex>;
  // One chain on these disks that is as safe as `model`, or none.
  using Place =
      absl::FunctionRef<Chains(absl::Span<const PlacementCandidate>, const Servers& model)>;

  // `bytes`: that a chunk takes on each of its disks.
  CopysetDraw(const Copysets& sets, absl::Span<const PlacementCandidate> candidates, uint64_t bytes)
      : sets_(sets), bytes_(bytes), weights_(sets.members().size()) {
    constexpr uint64_t kMibMax = uint64_t{1} << 40;  // so that sums fit, whatever servers report
    for (const PlacementCandidate& candidate : candidates) {
      const size_t index = candidate.server.value();
      if (index >= disks_.size()) disks_.resize(2 * index + 1);
      disks_[index].candidate = &candidate;
      if (candidate.avoid || candidate.avoid_machine || candidate.free_bytes < bytes) continue;
      disks_[index].free_bytes = candidate.free_bytes;
      const uint64_t weight = std::min(candidate.free_bytes >> 20, kMibMax) + 1;
      for (const Copysets::Id set : sets.SetsOf(candidate.server)) weights_[set] += weight;
      weight_sum_ += weight * Copysets::kLayers;
    }
  }

  // A chain within a set for each of `models`, or else `models`.
  Chains Confine(Chains models, Place place, Rng& rng) {
    Chains chains;
    while (chains.size() < models.size()) {
      if (weight_sum_ == 0) return models;
      Copysets::Id set = 0;
      for (uint64_t at = rng.Below(weight_sum_); at >= weights_[set]; ++set) at -= weights_[set];
      Chains placed = place(UsableIn(set), models[chains.size()]);
      if (placed.empty()) {
        weight_sum_ -= std::exchange(weights_[set], 0);
        continue;
      }
      for (const ServerIndex server : placed.front()) disks_[server.value()].free_bytes -= bytes_;
      chains.push_back(std::move(placed.front()));
    }
    return chains;
  }

  size_t CountZones(const Servers& chain) const {
    std::set<absl::string_view> zones;
    for (const ServerIndex server : chain) zones.insert(disks_[server.value()].candidate->zone);
    return zones.size();
  }

 private:
  struct Space {
    const PlacementCandidate* candidate = nullptr;
    uint64_t free_bytes = 0;  // 0 unless it may be used
  };

  std::vector<PlacementCandidate> UsableIn(Copysets::Id set) const {
    std::vector<PlacementCandidate> usable;
    usable.reserve(sets_.members()[set].size());
    for (const ServerIndex server : sets_.members()[set]) {
      if (server.value() >= disks_.size()) continue;
      const Space& disk = disks_[server.value()];
      if (disk.free_bytes > 0) usable.emplace_back(*disk.candidate).free_bytes = disk.free_bytes;
    }
    return usable;
  }

  const Copysets& sets_;
  const uint64_t bytes_;
  std::vector<Space> disks_;       // by server index
  std::vector<uint64_t> weights_;  // by set; 0 once a chunk has not fitted
  uint64_t weight_sum_ = 0;
};

}  // namespace

absl::StatusOr<Chains> PlaceChunksIn(const Copysets* sets,
                                     absl::Span<const PlacementCandidate> candidates,
                                     const ServerCensus& census, const ChunksToPlace& request,
                                     Rng& rng) {
  absl::StatusOr<Chains> anywhere = PlaceChunks(candidates, census, request, rng);
  if (sets == nullptr || !anywhere.ok()) return anywhere;
  CopysetDraw draw(*sets, candidates, request.chunk_bytes);
  const auto place = [&](absl::Span<const PlacementCandidate> disks,
                         const CopysetDraw::Servers& model) {
    const auto replicas = static_cast<uint32_t>(model.size());
    Chains one = PlaceChunks(disks, census, {1, replicas, replicas, request.chunk_bytes}, rng)
                     .value_or(Chains());
    if (!one.empty() && draw.CountZones(one.front()) < draw.CountZones(model)) one.clear();
    return one;
  };
  return draw.Confine(*std::move(anywhere), place, rng);
}

Chains PlaceStripesIn(const Copysets* sets, absl::Span<const PlacementCandidate> candidates,
                      const StripesToPlace& request, Rng& rng) {
  Chains anywhere = PlaceStripes(candidates, request, rng);
  if (sets == nullptr) return anywhere;
  StripesToPlace one = request;
  one.stripe_count = 1;
  const auto place = [&](absl::Span<const PlacementCandidate> disks, const CopysetDraw::Servers&) {
    return PlaceStripes(disks, one, rng);
  };
  return CopysetDraw(*sets, candidates, request.fragment_bytes)
      .Confine(std::move(anywhere), place, rng);
}

}  // namespace ballast::master
