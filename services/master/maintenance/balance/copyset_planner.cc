// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/copyset_planner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "absl/algorithm/container.h"
#include "common/base/rng.h"
#include "services/master/maintenance/reclaimable_space.h"

namespace ballast::master {
namespace {

// Bounds the cost of a chunk for which no set has space.
constexpr size_t kGatheringSetsMax = 8;
constexpr double kGatheringKeepsFreeMax = 0.1;

using HolderList = absl::InlinedVector<ServerIndex, kFragmentsMax>;

// The servers with such a replica of the chunk, or of any fragment of its stripe.
template <typename Predicate>
HolderList ListHolders(const ChunkStatus& chunk, Predicate predicate) {
  HolderList servers;
  const auto add = [&](const ReplicaStatus& replica) {
    if (predicate(replica)) servers.push_back(replica.server);
  };
  if (chunk.stripe.has_value()) {
    for (const StripeStatus::Holder& holder : chunk.stripe->holders) add(holder.replica);
  } else {
    absl::c_for_each(chunk.replicas, add);
  }
  return servers;
}

// Calls visit(set, how many of `holders` it contains) once for each set that contains any.
template <typename Visit>
void ForEachSetOf(const Copysets& sets, const HolderList& holders, Visit visit) {
  for (auto holder = holders.begin(); holder != holders.end(); ++holder) {
    for (uint32_t layer = 0; layer < Copysets::kLayers; ++layer) {
      const Copysets::Id set = sets.SetsOf(*holder)[layer];
      const auto inside = [&](ServerIndex server) { return sets.SetsOf(server)[layer] == set; };
      if (std::none_of(holders.begin(), holder, inside)) {
        visit(set, static_cast<int>(std::count_if(holder, holders.end(), inside)));
      }
    }
  }
}

bool ShareASet(const Copysets& sets, const HolderList& holders) {
  return holders.empty() || absl::c_any_of(sets.SetsOf(holders.front()), [&](Copysets::Id set) {
           return absl::c_all_of(holders, [&](ServerIndex s) { return sets.Contains(set, s); });
         });
}

// Whether the chunk has exactly its replicas or fragments, all readable, and none is being removed.
bool IsAtRest(const ChunkStatus& chunk, size_t present) {
  const auto stays = [](const ReplicaStatus& r) { return r.counts && r.alive && !r.draining; };
  const bool coded = chunk.stripe.has_value();
  if (coded && chunk.stripe->dissolving()) return false;
  const size_t wanted = coded ? chunk.stripe->layout.profile.fragments() : chunk.wanted_replicas;
  const auto staying =
      static_cast<size_t>(coded ? chunk.stripe->Fragments(stays) : chunk.Count(stays));
  return present == wanted && staying == wanted &&
         chunk.Count([](const ReplicaStatus& r) { return r.trimmed && r.alive; }) == 0;
}

// The ways to bring a chunk into one set.
class Gathering {
 public:
  Gathering(const ClusterView& view, const ChunkStatus& chunk, Copysets::Id set)
      : view_(view), sets_(*view.copysets()), chunk_(chunk), set_(set) {}

  bool CanComplete(HolderList holders) const {
    auto outside =
        absl::c_count_if(holders, [&](ServerIndex s) { return !sets_.Contains(set_, s); });
    for (const ServerIndex target : sets_.members()[set_]) {
      if (!MayReceive(holders, target)) continue;
      const auto from = absl::c_find_if(holders, [&](ServerIndex server) {
        return !sets_.Contains(set_, server) && KeepsDomains(holders, server, target);
      });
      if (from == holders.end()) continue;
      *from = target;
      if (--outside == 0) return true;
    }
    return false;
  }

  // None if only siblings can move.
  std::optional<GatheringMove> NextMove(const HolderList& holders) const {
    for (const ReplicaStatus& replica : chunk_.replicas) {
      if (!replica.present() || sets_.Contains(set_, replica.server)) continue;
      GatheringMove move{replica.server, {}};
      for (const ServerIndex target : sets_.members()[set_]) {
        if (MayReceive(holders, target) && chunk_.Find(target) == nullptr &&
            KeepsDomains(holders, move.from, target)) {
          move.targets.push_back(target);
        }
      }
      if (!move.targets.empty()) return move;
    }
    return std::nullopt;
  }

 private:
  bool MayReceive(const HolderList& holders, ServerIndex target) const {
    const ServerView* const disk = view_.Find(target);
    if (disk == nullptr || !disk->accepts || absl::c_linear_search(holders, target)) return false;
    if (!view_.classes().IsHome(chunk_.storage_class, disk->tier)) return false;
    const double share = std::min(kGatheringKeepsFreeMax, view_.free_share() / 2);
    const auto kept = static_cast<uint64_t>(share * static_cast<double>(disk->capacity_bytes));
    return disk->free_bytes() >= chunk_.length_bytes + kept &&
           disk->writable_bytes() >= chunk_.length_bytes + HeadroomBytes(disk->capacity_bytes);
  }

  bool KeepsDomains(const HolderList& holders, ServerIndex from, ServerIndex to) const {
    const auto beside = [&](ServerIndex server, const auto& group_of) {
      return static_cast<uint32_t>(absl::c_count_if(holders, [&](ServerIndex other) {
        return other != from && group_of(other) == group_of(server);
      }));
    };
    const auto domain = [&](ServerIndex s) { return view_.DomainAt(view_.PositionOf(s)); };
    const auto zone = [&](ServerIndex s) { return view_.ZoneAt(view_.PositionOf(s)); };
    const auto machine = [&](ServerIndex s) { return sets_.MachineOf(s); };
    if (chunk_.stripe.has_value()) {
      return beside(to, domain) <
             view_.FragmentsPerDomain(chunk_.stripe->layout.profile.fragments(),
                                      chunk_.storage_class);
    }
    return beside(to, zone) <= beside(from, zone) && beside(to, machine) <= beside(from, machine);
  }

  const ClusterView& view_;
  const Copysets& sets_;
  const ChunkStatus& chunk_;
  const Copysets::Id set_;
};

}  // namespace

NearestSets::NearestSets(const ClusterView& view, const ChunkStatus& chunk, ServerIndex except)
    : sets_(view.copysets()) {
  if (sets_ == nullptr) return;
  const HolderList holders = ListHolders(chunk, [except](const ReplicaStatus& r) {
    return r.present() && !r.draining && r.server != except;
  });
  ForEachSetOf(*sets_, holders, [this](Copysets::Id set, int held) {
    if (held > held_) ids_.clear();
    held_ = std::max(held_, held);
    if (held == held_) ids_.push_back(set);
  });
}

bool NearestSets::Contain(ServerIndex server) const {
  return ids_.empty() ||
         absl::c_any_of(ids_, [&](Copysets::Id set) { return sets_->Contains(set, server); });
}

std::optional<GatheringMove> PlanGathering(const ClusterView& view, const ChunkStatus& chunk) {
  const Copysets* const sets = view.copysets();
  if (sets == nullptr) return std::nullopt;
  const HolderList holders = ListHolders(chunk, [](const ReplicaStatus& r) { return r.present(); });
  if (ShareASet(*sets, holders) || !IsAtRest(chunk, holders.size())) return std::nullopt;

  // All fragments of a stripe break ties alike, and different chunks differently.
  const uint64_t seed =
      Rng((chunk.stripe.has_value() ? chunk.stripe->chunk : chunk.handle).value()).Next();
  absl::InlinedVector<std::tuple<int, uint64_t, Copysets::Id>,
                      size_t{kFragmentsMax} * Copysets::kLayers>
      ranked;
  ForEachSetOf(*sets, holders, [&](Copysets::Id set, int held) {
    ranked.emplace_back(-held, Rng(seed + set).Next(), set);
  });
  for (size_t tried = 0; tried < std::min(ranked.size(), kGatheringSetsMax); ++tried) {
    std::iter_swap(ranked.begin() + tried, std::min_element(ranked.begin() + tried, ranked.end()));
    const Gathering gathering(view, chunk, std::get<2>(ranked[tried]));
    if (gathering.CanComplete(holders)) return gathering.NextMove(holders);
  }
  return std::nullopt;
}

}  // namespace ballast::master
