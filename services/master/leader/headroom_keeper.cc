// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/headroom_keeper.h"

#include <algorithm>
#include <vector>

#include "absl/algorithm/container.h"
#include "services/master/leader/leader.h"
#include "services/master/maintenance/reclaimable_space.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kEstimateAgeMin = absl::Seconds(1);
constexpr absl::Duration kEstimateAgeMax = absl::Minutes(1);  // deleted chunks move too
// Until the disks have reported the effect of a step: with certainty, and usually.
constexpr absl::Duration kHeadroomStepPause = absl::Seconds(10);
constexpr absl::Duration kExhaustedStepPause = absl::Seconds(2);
// With so many deletes in flight on a disk, its share of the last step is yet to be freed.
constexpr size_t kBackloggedDeletes = 1000;
// Much shorter than a writer waits for space.
constexpr absl::Duration kExhaustedWaitMax = absl::Seconds(5);

}  // namespace

void HeadroomKeeper::Refresh() {
  const SteadyTime now = leader_.Now();
  next_refresh_ = now + kEstimateAgeMin;
  dead_bytes_per_replica_ = 0;
  if (const uint64_t dead = leader_.bundles.ReclaimableBytes(); dead > 0) {
    uint64_t replicas = 0;
    for (const ServerView& disk : leader_.fleet.Servers().servers())
      replicas += leader_.fleet.replicas.ReplicaCount(disk.server);
    if (replicas > 0)
      dead_bytes_per_replica_ = static_cast<double>(dead) / static_cast<double>(replicas);
  }
  const uint64_t sum = leader_.machine().SumDoomed().disk_bytes;
  if (sum == deleted_sum_ && now - estimated_ < kEstimateAgeMax) return;
  deleted_ = EstimateDeletedBytes(leader_.machine());
  deleted_sum_ = sum;
  estimated_ = now;
}

uint64_t HeadroomKeeper::DeletedBytes(ServerIndex server) {
  const uint64_t doomed = DoomedBytes(server);
  if (dead_bytes_per_replica_ == 0) return doomed;
  const auto replicas = static_cast<double>(leader_.fleet.replicas.ReplicaCount(server));
  return doomed + static_cast<uint64_t>(dead_bytes_per_replica_ * replicas);
}

uint64_t HeadroomKeeper::DoomedBytes(ServerIndex server) {
  if (leader_.Now() >= next_refresh_) Refresh();
  const auto it = deleted_.find(server);
  return it == deleted_.end() ? 0 : it->second;
}

// Promises do not count: those of chunks of unknown length are mostly too large.
std::vector<DiskSpace> HeadroomKeeper::Survey(absl::Span<const PlacementCandidate> candidates) {
  std::vector<DiskSpace> disks;
  disks.reserve(candidates.size());
  for (const PlacementCandidate& disk : candidates) {
    disks.push_back({disk.domain, disk.capacity_bytes, leader_.fleet.AvailableBytes(disk.server),
                     DoomedBytes(disk.server),
                     leader_.fleet.FindReport(disk.server)->compacting_bytes});
  }
  return disks;
}

bool HeadroomKeeper::AdmitBesideBundles(absl::Span<const PlacementCandidate> candidates) {
  const auto has_plenty = [this](const PlacementCandidate& disk) {
    return leader_.fleet.AvailableBytes(disk.server) >= 2 * HeadroomBytes(disk.capacity_bytes);
  };
  if (!leader_.bundles.has_bundles() || absl::c_all_of(candidates, has_plenty)) return true;
  const HeadroomPlan plan = PlanBundleHeadroom(Survey(candidates), leader_.bundles.ComingBytes());
  const auto keeps_up = [this](const PlacementCandidate& disk) {
    return leader_.commands.ledger.under_way(disk.server, CommandKind::kDelete) <
           kBackloggedDeletes;
  };
  if (plan.reclaim_bytes > 0 && absl::c_all_of(candidates, keeps_up))
    leader_.space.ReclaimAhead(plan.reclaim_bytes, kExhaustedStepPause);
  return !plan.exhausted || !leader_.space.HasFreedLately();
}

bool HeadroomKeeper::Admit(absl::Span<const PlacementCandidate> candidates, size_t width) {
  if (!AdmitBesideBundles(candidates)) return false;
  const auto has_headroom = [this](const PlacementCandidate& disk) {
    return leader_.fleet.AvailableBytes(disk.server) >= HeadroomBytes(disk.capacity_bytes);
  };
  if (absl::c_all_of(candidates, has_headroom)) {
    exhausted_since_.clear();
    return true;
  }
  std::vector<DiskSpace> disks = Survey(candidates);
  for (DiskSpace& disk : disks) {
    // A busy disk frees most of its garbage only when it is almost full, and at a high cost.
    disk.compacting_bytes =
        std::min(disk.compacting_bytes, HeadroomBytes(disk.capacity_bytes) / 4) +
        leader_.bundles.ComingBytes() / disks.size();
  }
  const HeadroomPlan plan = PlanHeadroom(disks, width);
  const auto can_free_more = [&](const PlacementCandidate& candidate) {
    return !has_headroom(candidate) &&
           leader_.commands.ledger.under_way(candidate.server, CommandKind::kDelete) <
               kBackloggedDeletes;
  };
  if (plan.reclaim_bytes > 0 && absl::c_any_of(candidates, can_free_more)) {
    leader_.space.ReclaimAhead(plan.reclaim_bytes,
                               plan.exhausted ? kExhaustedStepPause : kHeadroomStepPause);
  }
  // Narrower writes wait too, or a stripe would become replicas, which take more space.
  const SteadyTime now = leader_.Now();
  std::erase_if(exhausted_since_,
                [&](const auto& entry) { return !PlanHeadroom(disks, entry.first).exhausted; });
  if (plan.exhausted) exhausted_since_.try_emplace(width, now);
  return exhausted_since_.empty() || absl::c_any_of(exhausted_since_, [&](const auto& entry) {
           return now - entry.second >= kExhaustedWaitMax;
         });
}

}  // namespace ballast::master
