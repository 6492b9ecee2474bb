// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/headroom_keeper.h"

#include <algorithm>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/types/history.h"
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
  const uint64_t sum = leader_.machine().SumDoomed().disk_bytes;
  if (sum == deleted_sum_ && now - estimated_ < kEstimateAgeMax) return;
  deleted_ = EstimateDeletedBytes(leader_.machine());
  deleted_sum_ = sum;
  estimated_ = now;
}

uint64_t HeadroomKeeper::DeletedBytes(ServerIndex server) {
  if (leader_.Now() >= next_refresh_) Refresh();
  const auto it = deleted_.find(server);
  return it == deleted_.end() ? 0 : it->second;
}

bool HeadroomKeeper::Admit(absl::Span<const PlacementCandidate> candidates, size_t width) {
  // Promises do not count: those of chunks of unknown length are mostly too large.
  const auto free_bytes = [this](const PlacementCandidate& candidate) {
    return leader_.fleet.AvailableBytes(candidate.server);
  };
  const auto has_headroom = [&](const PlacementCandidate& candidate) {
    return free_bytes(candidate) >= HeadroomBytes(candidate.capacity_bytes);
  };
  if (absl::c_all_of(candidates, has_headroom) ||
      leader_.proposer().feature_level() < kHistoryLevel) {
    exhausted_since_.clear();
    return true;
  }
  const uint64_t bundling_bytes = leader_.bundles.ComingBytes() / candidates.size();
  std::vector<DiskSpace> disks;
  disks.reserve(candidates.size());
  for (const PlacementCandidate& candidate : candidates) {
    disks.push_back(
        {candidate.domain, candidate.capacity_bytes, free_bytes(candidate),
         DeletedBytes(candidate.server),
         leader_.fleet.FindReport(candidate.server)->compacting_bytes + bundling_bytes});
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
