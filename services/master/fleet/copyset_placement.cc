// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/copyset_placement.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

namespace ballast::master {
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
