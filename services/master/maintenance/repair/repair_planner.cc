// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/repair_planner.h"

#include <algorithm>
#include <bit>
#include <tuple>

#include "absl/algorithm/container.h"
#include "common/types/error.h"
#include "services/master/maintenance/balance/copyset_planner.h"

namespace ballast::master {
namespace {

bool HasZone(const ClusterView& view, const ChunkStatus& chunk, uint32_t zone, ServerIndex except) {
  return std::any_of(chunk.replicas.begin(), chunk.replicas.end(), [&](const ReplicaStatus& r) {
    return r.at_hand() && !r.draining && r.server != except &&
           view.ZoneAt(static_cast<size_t>(r.position)) == zone;
  });
}

// Whether the replicas beside `except` are in fewer zones than the chunk's home has.
bool LacksHomeZones(const ClusterView& view, const ChunkStatus& chunk, ServerIndex except) {
  absl::InlinedVector<uint32_t, ChunkRecord::kSlots> zones;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!replica.at_hand() || replica.draining || replica.server == except) continue;
    const uint32_t zone = view.ZoneAt(static_cast<size_t>(replica.position));
    if (!absl::c_linear_search(zones, zone)) zones.push_back(zone);
  }
  return zones.size() < view.HomeZones(chunk.storage_class);
}

// True if its staying replicas could lie in more zones than they do.
bool CouldSpread(const ClusterView& view, const ChunkStatus& chunk) {
  if (view.classes().tier(chunk.storage_class) != 0 &&
      !LacksHomeZones(view, chunk, ServerIndex(0))) {
    return false;
  }
  absl::InlinedVector<uint32_t, ChunkRecord::kSlots> zones;
  bool shared = false;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!replica.present() || replica.draining) {
      continue;
    }
    const uint32_t zone = view.ZoneAt(static_cast<size_t>(replica.position));
    if (std::find(zones.begin(), zones.end(), zone) == zones.end()) {
      zones.push_back(zone);
    } else {
      shared = true;
    }
  }
  return shared && view.HasRoomOutside(zones, chunk.length_bytes);
}

// True if a fragment is too close to its siblings, and some server would be a better place.
bool CouldSpreadFragment(const ClusterView& view, const ChunkStatus& chunk) {
  const auto crowded = [&](const ReplicaStatus& r) {
    return r.present() && !chunk.stripe->FitsAt(view, static_cast<size_t>(r.position));
  };
  if (chunk.Count(crowded) == 0) return false;
  for (size_t i = 0; i < view.size(); ++i) {
    const ServerView& server = view.at(i);
    if (server.accepts && !server.draining && server.writable_bytes() >= chunk.length_bytes &&
        chunk.Find(server.server) == nullptr && chunk.stripe->FitsAt(view, i)) {
      return true;
    }
  }
  return false;
}

// Of a fragment without a replica.
Assessment AssessMissing(const StripeStatus& stripe) {
  if (stripe.readable()) {
    return {ChunkNeed::kCopy, stripe.Copies([](const ReplicaStatus& r) { return r.at_hand(); })};
  }
  const bool awaited = stripe.Copies([](const ReplicaStatus& r) { return r.present(); }) > 0;
  const bool loses_data = !stripe.bundled() || stripe.is_member();
  return {loses_data && !awaited ? ChunkNeed::kLost : ChunkNeed::kNone, 0};
}

bool HasFittingReplica(const ClusterView& view, const ChunkStatus& chunk) {
  return chunk.Count([&](const ReplicaStatus& r) {
    return r.counts && chunk.stripe->FitsAt(view, static_cast<size_t>(r.position));
  }) > 0;
}

// The surplus of a bundle's piece protects it until the bundle is complete and the piece has a place
// of its own. Pieces take their places in order, so that two do not choose the same.
bool KeepsSurplus(const ClusterView& view, const ChunkStatus& chunk) {
  if (!chunk.bundled()) return false;
  const StripeStatus& bundle = *chunk.stripe;
  return bundle.dissolving() || !bundle.complete() || !HasFittingReplica(view, chunk) ||
         std::countr_zero(bundle.UnplacedMask()) != static_cast<int>(bundle.index);
}

bool IsMisplaced(const ClusterView& view, const ChunkStatus& chunk) {
  if (!chunk.placed_as_fragment()) return CouldSpread(view, chunk);
  return !chunk.stripe->dissolving() && !HasFittingReplica(view, chunk) &&
         CouldSpreadFragment(view, chunk);
}

// A rebuilt fragment may replace a damaged one, since its server may be the only one without a sibling.
bool MayHold(const ChunkStatus& chunk, ServerIndex server) {
  const ReplicaStatus* const there = chunk.Find(server);
  return (there == nullptr || (there->damaged && chunk.rebuildable())) &&
         !(chunk.stripe.has_value() && chunk.stripe->HasSiblingOn(server));
}

// Whether the replica on `from` may move to the server at `position`, in its home. It must not lose a zone that the
// home has.
bool MayRelocate(const ClusterView& view, const ChunkStatus& chunk, ServerIndex from,
                 size_t position) {
  const ServerView& server = view.at(position);
  if (!view.IsHome(chunk.storage_class, position) || !server.TakesBack(chunk.length_bytes) ||
      !MayHold(chunk, server.server)) {
    return false;
  }
  if (chunk.placed_as_fragment()) return chunk.stripe->FitsAt(view, position);
  return !HasZone(view, chunk, view.ZoneAt(position), from) || !LacksHomeZones(view, chunk, from);
}

// The server of a replica that can move into the chunk's home; 0 if there is none.
ServerIndex ChooseDisplaced(const ClusterView& view, const ChunkStatus& chunk) {
  if (chunk.CountDisplaced(view) == 0 || !view.HomeTakesBack(chunk.storage_class) ||
      chunk.staying() != static_cast<int>(chunk.wanted_replicas) ||
      (chunk.stripe.has_value() && chunk.stripe->dissolving())) {
    return ServerIndex(0);
  }
  for (const ReplicaStatus& replica : chunk.replicas) {
    for (size_t i = 0; replica.counts && chunk.IsDisplaced(view, replica) && i < view.size(); ++i) {
      if (MayRelocate(view, chunk, replica.server, i)) return replica.server;
    }
  }
  return ServerIndex(0);
}

struct TargetSearch {
  bool any_may = false;         // some server may take it, were it not for room and limits
  bool any_roomy = false;       // some of these has room
  bool any_new_zone = false;    // some of those is in a new zone
  bool found_new_zone = false;  // those that were found are
  std::vector<size_t> found;    // positions, all in new zones or none
};

template <typename Predicate>
TargetSearch FindTargets(const ClusterView& view, const CopyLoads& loads, const CopySlots& slots,
                         const ChunkStatus& chunk, Predicate among) {
  TargetSearch search;
  const CopySlots limits = slots.For(chunk);
  for (size_t i = 0; i < view.size(); ++i) {
    const ServerView& server = view.at(i);
    if (!server.accepts || server.draining || !among(i) || !MayHold(chunk, server.server)) {
      continue;
    }
    search.any_may = true;
    const uint64_t space = chunk.may_use_reserve() ? server.free_bytes() : server.writable_bytes();
    if (space < chunk.length_bytes) {
      continue;
    }
    search.any_roomy = true;
    const bool new_zone = chunk.placed_as_fragment()
                              ? chunk.stripe->FitsAt(view, i)
                              : !HasZone(view, chunk, view.ZoneAt(i), ServerIndex(0));
    search.any_new_zone |= new_zone;
    if (!limits.MayReceive(loads.Of(server.server), chunk.length_bytes)) {
      continue;
    }
    if (new_zone && !search.found_new_zone) {
      search.found.clear();
      search.found_new_zone = true;
    }
    if (new_zone == search.found_new_zone) {
      search.found.push_back(i);
    }
  }
  return search;
}

// Whether several losses have left it unable to survive another.
bool IsCritical(const ChunkStatus& chunk) {
  if (!chunk.stripe.has_value()) return chunk.wanted_replicas > 2 && chunk.at_hand() == 1;
  return chunk.stripe->layout.profile.parity > 1 && chunk.copies_at_hand() == 1;
}

// Within the chunk's copyset, unless only other servers have space or a new zone, or a free slot for
// a critical chunk.
template <typename Predicate>
TargetSearch FindNearTargets(const ClusterView& view, const CopyLoads& loads,
                             const CopySlots& slots, const ChunkStatus& chunk, ServerIndex leaving,
                             Predicate among) {
  const NearestSets sets(view, chunk, leaving);
  TargetSearch near = FindTargets(view, loads, slots, chunk, [&](size_t position) {
    return among(position) && sets.Contain(view.at(position).server);
  });
  const bool hurries = near.found.empty() && IsCritical(chunk);
  if ((near.any_new_zone && !hurries) || sets.held() == 0) return near;
  TargetSearch all = FindTargets(view, loads, slots, chunk, among);
  if (hurries || all.any_new_zone || !near.any_roomy) return all;
  return near;
}

// Protection comes before the class's label.
TargetSearch FindHomeTargets(const ClusterView& view, const CopyLoads& loads,
                             const CopySlots& slots, const ChunkStatus& chunk,
                             ServerIndex leaving) {
  TargetSearch home = FindNearTargets(view, loads, slots, chunk, leaving, [&](size_t position) {
    return view.IsHome(chunk.storage_class, position);
  });
  if (view.classes().tier(chunk.storage_class) == 0 || home.any_new_zone ||
      (home.any_roomy && !chunk.placed_as_fragment() && !LacksHomeZones(view, chunk, leaving))) {
    return home;
  }
  TargetSearch all =
      FindNearTargets(view, loads, slots, chunk, leaving, [](size_t) { return true; });
  return all.any_new_zone || !home.any_roomy ? all : home;
}

size_t Draw(const ClusterView& view, const std::vector<size_t>& positions, Rng& rng) {
  uint64_t sum = 0;
  for (const size_t i : positions) {
    sum += (view.at(i).free_bytes() >> 20) + 1;
  }
  uint64_t at = rng.Below(sum);
  for (const size_t i : positions) {
    const uint64_t weight = (view.at(i).free_bytes() >> 20) + 1;
    if (at < weight) {
      return i;
    }
    at -= weight;
  }
  return positions.back();
}

}  // namespace

Assessment Assess(const ClusterView& view, const ChunkStatus& chunk) {
  const int wanted = static_cast<int>(chunk.wanted_replicas);
  const int present = chunk.present();
  const int staying = chunk.staying();
  if (present == 0) {
    return chunk.stripe.has_value() ? AssessMissing(*chunk.stripe)
                                    : Assessment{ChunkNeed::kLost, 0};
  }
  const int at_hand = chunk.at_hand();
  if (present < wanted) {
    // Without a source there is nothing to do yet: the expected ones are awaited.
    if (chunk.counting() == 0) return {};
    const bool is_protected = chunk.unbundling() && chunk.stripe->complete();
    return {is_protected ? ChunkNeed::kUnbundle : ChunkNeed::kCopy, chunk.copies_at_hand()};
  }
  if (at_hand < present) {
    // Whether the others come back is not known yet. Only a last copy does not wait for that.
    const bool is_last = wanted > 1 && at_hand == 1 && chunk.Count([](const ReplicaStatus& r) {
      return r.counts && r.at_hand();
    }) == 1;
    return is_last ? Assessment{ChunkNeed::kCopy, at_hand} : Assessment{};
  }
  if (staying < wanted) {
    return {ChunkNeed::kDrain, staying};
  }
  if (staying < present) {
    return {ChunkNeed::kLeave, staying};
  }
  if (staying > wanted && !KeepsSurplus(view, chunk)) {
    return {ChunkNeed::kTrim, 0};
  }
  if (chunk.any_damaged()) {
    return {ChunkNeed::kDamaged, 0};
  }
  if (ChooseDisplaced(view, chunk) != ServerIndex(0)) {
    return {ChunkNeed::kRelocate, 0};
  }
  if (IsMisplaced(view, chunk)) {
    return {ChunkNeed::kSpread, 0};
  }
  return PlanGathering(view, chunk).has_value() ? Assessment{ChunkNeed::kGather, 0} : Assessment{};
}

CopyPurpose PurposeOf(ChunkNeed need) {
  if (need == ChunkNeed::kGather) return CopyPurpose::kRebalance;
  if (need == ChunkNeed::kRelocate) return CopyPurpose::kRelocate;
  if (need == ChunkNeed::kDrain || need == ChunkNeed::kUnbundle) return CopyPurpose::kDrain;
  return need == ChunkNeed::kSpread ? CopyPurpose::kSpread : CopyPurpose::kRepair;
}

absl::StatusOr<PlannedCopy> PlanCopy(const ClusterView& view, const CopyLoads& loads,
                                     const CopySlots& slots, const ChunkStatus& chunk, Rng& rng) {
  const ChunkNeed need = Assess(view, chunk).need;
  PlannedCopy copy;
  TargetSearch targets;
  if (need == ChunkNeed::kGather) {
    const GatheringMove move = *PlanGathering(view, chunk);
    copy.trim_from = move.from;
    targets = FindTargets(view, loads, slots, chunk, [&](size_t i) {
      return absl::c_binary_search(move.targets, view.at(i).server);
    });
  } else if (need == ChunkNeed::kRelocate) {
    copy.trim_from = ChooseDisplaced(view, chunk);
    targets = FindNearTargets(view, loads, slots, chunk, copy.trim_from, [&](size_t position) {
      return MayRelocate(view, chunk, copy.trim_from, position);
    });
  } else {
    copy.trim_from = need == ChunkNeed::kDrain    ? ChooseLeaving(chunk)
                     : need == ChunkNeed::kSpread ? ChooseSurplus(view, chunk)
                                                  : ServerIndex(0);
    targets = FindHomeTargets(view, loads, slots, chunk, copy.trim_from);
  }
  const bool has_lost_one = chunk.at_hand() < static_cast<int>(chunk.replicas.size());
  const bool may_wait = need == ChunkNeed::kDrain || !has_lost_one || chunk.stripe.has_value();
  const bool needs_new_zone = need == ChunkNeed::kSpread || (may_wait && targets.any_new_zone);
  if (needs_new_zone && !targets.found_new_zone) {
    targets.found.clear();
    targets.any_roomy = targets.any_new_zone;
  }
  if (targets.found.empty()) {
    if (targets.any_roomy) {
      return MakeError(v1::REASON_OVERLOADED, "every eligible server is busy with copies");
    }
    if (!targets.any_may && chunk.placed_as_fragment()) {
      return MakeError(v1::REASON_TOO_FEW_SERVERS,
                       "every disk already holds a part of this data: add or replace a disk, or "
                       "remove the lost one, and the data is spread over the remaining disks");
    }
    return targets.any_may
               ? MakeError(v1::REASON_NO_SPACE, "no eligible disk has enough space")
               : MakeError(v1::REASON_TOO_FEW_SERVERS,
                           "every disk that accepts data already has a copy: add disks");
  }
  const SourceList sources = RankSources(chunk, ServerIndex(0), loads, slots);
  if (sources.empty() || !slots.For(chunk).MaySend(loads.Of(sources.front()))) {
    return MakeError(v1::REASON_OVERLOADED, "every server that has it is busy with copies");
  }
  copy.target = view.at(Draw(view, targets.found, rng)).server;
  return copy;
}

ServerIndex ChooseLeaving(const ChunkStatus& chunk) {
  ServerIndex leaving;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.draining && (leaving == ServerIndex(0) || replica.server < leaving)) {
      leaving = replica.server;
    }
  }
  return leaving;
}

ServerIndex ChooseSurplus(const ClusterView& view, const ChunkStatus& chunk) {
  using Choice = std::tuple<bool, bool, bool, int, double, ServerIndex>;
  Choice best{false, false, false, 0, -1.0, ServerIndex(0)};
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!replica.counts || replica.draining) {
      continue;
    }
    const ServerView& server = view.at(static_cast<size_t>(replica.position));
    const bool spare_zone =
        chunk.placed_as_fragment()
            ? !chunk.stripe->FitsAt(view, static_cast<size_t>(replica.position))
            : HasZone(view, chunk, view.ZoneAt(static_cast<size_t>(replica.position)),
                      replica.server);
    // A sibling whose place is still open may need this server.
    const bool shared = chunk.bundled() && chunk.stripe->Fragments([&](const ReplicaStatus& r) {
      return r.present() && r.server == replica.server;
    }) > 1;
    const Choice choice{spare_zone,
                        shared,
                        chunk.IsDisplaced(view, replica),
                        NearestSets(view, chunk, replica.server).held(),
                        server.fill_pct(),
                        replica.server};
    best = std::max(best, choice);
  }
  return std::get<ServerIndex>(best);
}

}  // namespace ballast::master
