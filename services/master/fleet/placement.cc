// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/placement.h"

#include <algorithm>
#include <map>
#include <optional>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/types/error.h"
#include "services/master/metadata/chunks/chunk_table.h"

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

}  // namespace ballast::master
