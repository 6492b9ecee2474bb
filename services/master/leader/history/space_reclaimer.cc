// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/history/space_reclaimer.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/leader/history/expiry_loop.h"
#include "services/master/leader/leader.h"
#include "services/master/maintenance/reclaimable_space.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kShortageBackoff = absl::Hours(1);
// No write asks for more at once.
constexpr uint64_t kNearlyFullBytes = GiB(16);
// A step takes this part of what deleted objects occupy, so that the next writes fit too.
constexpr uint64_t kStepDivisor = 8;
// From a step to the deletion of its first replicas.
constexpr absl::Duration kRemovalDelay = absl::Seconds(2);
// A writer waits for 30 seconds (client/object/space_wait.h), which must be enough to free everything after this.
constexpr absl::Duration kStepsTimeMax = absl::Seconds(12);
// A writer that waits asks more often than this.
constexpr absl::Duration kWaiterPause = absl::Seconds(5);
// If no repair was blocked for this long, the last step has helped.
constexpr absl::Duration kRepairPause = absl::Minutes(1);
constexpr absl::Duration kRepairCheckPause = absl::Seconds(1);
// Limits the search of doomed lists to 500,000 entries per second.
constexpr absl::Duration kSearchPausePerEntry = absl::Microseconds(2);
constexpr absl::Duration kUnfinishedWorkWaitMax = absl::Minutes(2);

uint64_t BytesToFree(absl::Span<const PlacementCandidate> candidates, const ChunksToPlace& write) {
  return write.chunk_bytes * write.chunk_count *
         candidates.size();  // what is freed spreads over all servers
}

// The sequences of the objects' chunks whose redundancy a copy of this chunk restores.
std::vector<uint64_t> ProtectedSequences(const ChunkStatus& chunk) {
  if (!chunk.placed_as_fragment()) return {chunk.handle.sequence()};
  if (!chunk.bundled()) return {chunk.stripe->chunk.sequence()};
  const Bundle& bundle = *chunk.stripe->bundle;
  std::vector<uint64_t> members;
  for (uint32_t index = 0; index < bundle.profile.data; ++index) {
    if (bundle.IsLiveMember(index)) members.push_back(bundle.piece(index));
  }
  return members;
}

// What a snapshot retains does not count as deleted.
bool IsDeleted(const DoomedList& doomed, uint64_t sequence) {
  return std::any_of(doomed.entries().begin(), doomed.first_retained(), [&](const auto& entry) {
    return absl::c_any_of(entry.second.chunks, [&](const Run& run) {
      return run.first <= sequence && sequence < run.end();
    });
  });
}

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

void SpaceReclaimer::Reclaim(uint64_t bytes) {
  const SteadyTime now = leader_.Now();
  if (!last_waiter_.has_value() || now - *last_waiter_ >= kWaiterPause) waiting_since_ = now;
  last_waiter_ = now;
  // Space may be about to return although no deleted object is left.
  if (const std::optional<absl::Duration> age = leader_.expiry.SinceRemoval()) {
    last_progress_ = std::max(last_progress_.value_or(now - *age), now - *age);
  }
  for (const PlacementCandidate& candidate : leader_.fleet.Candidates({})) {
    if (IsCompacting(candidate.server)) last_progress_ = now;
  }
  if (!last_freed_.has_value()) last_freed_ = now;
  if (leader_.bundles.Hurry() || (HasFreedLately() && HasUnfinishedWork())) last_progress_ = now;
  Step(waiting_since_, bytes);
}

bool SpaceReclaimer::IsCompacting(ServerIndex server) const {
  const ServerReport& report = *leader_.fleet.FindReport(server);
  return report.compacting_bytes > 0 &&
         report.available_bytes.value_or(0) < std::max(report.used_bytes / 16, MiB(16));
}

bool SpaceReclaimer::HasUnfinishedWork() const {
  const auto deletes = [this](const PlacementCandidate& disk) {
    return leader_.commands.ledger.under_way(disk.server, CommandKind::kDelete) > 0;
  };
  return leader_.fleet.CountUnsettled() > 0 || !leader_.repair.WhyNotRebalance().empty() ||
         leader_.bundles.HasWork() || absl::c_any_of(leader_.fleet.Candidates({}), deletes);
}

bool SpaceReclaimer::HasFreedLately() const {
  return last_freed_.has_value() && leader_.Now() - *last_freed_ < kUnfinishedWorkWaitMax;
}

void SpaceReclaimer::ReclaimAhead(uint64_t bytes, absl::Duration pause) {
  if (logging_ || (last_step_.has_value() && leader_.Now() - *last_step_ < pause)) return;
  if (leader_.fleet.CountUnsettled() > 0) return;  // their garbage is not deleted yet
  EndGraces(bytes, /*takes_all=*/false);
}

bool SpaceReclaimer::Step(SteadyTime since, uint64_t bytes) {
  if (logging_) return false;
  const MasterMachine& machine = leader_.machine();
  const MasterMachine::Doomed doomed = machine.SumDoomed();
  if (doomed.last_grace_due_ms == 0) return false;  // nothing gives way
  const SteadyTime now = leader_.Now();
  const absl::Duration step_time = kRemovalDelay + ReportDelay();
  const bool takes_all = machine.SumDeletedRecordBytes() == 0 || step_time > kStepsTimeMax ||
                         now - since >= kStepsTimeMax;
  if (!takes_all && InProgress() && last_step_.has_value() && now - *last_step_ < step_time) {
    return false;
  }
  return EndGraces(takes_all ? doomed.disk_bytes
                             : std::max({bytes, doomed.disk_bytes / kStepDivisor, uint64_t{1}}),
                   takes_all);
}

bool SpaceReclaimer::EndGraces(uint64_t bytes, bool takes_all) {
  const MasterMachine& machine = leader_.machine();
  if (!InProgress()) {
    LogInfo("master.reclaiming_space",
            {{"bytes", std::min(bytes, machine.SumDoomed().disk_bytes)}});
  }
  logging_ = true;
  last_step_ = leader_.Now();
  auto done = life_.Guard([this](const absl::Status&) {
    logging_ = false;  // after a failure the writer's next attempt starts again
    last_progress_ = leader_.Now();
    leader_.expiry.Tick();
  });
  if (takes_all) {
    EndAllGraces(machine, leader_.proposer(), std::move(done));
  } else {
    takes_all = EndOldestGraces(machine, leader_.proposer(), bytes, std::move(done));
  }
  return takes_all && logging_;
}

// A chunk server takes up to one interval to measure its file system and another to report it.
absl::Duration SpaceReclaimer::ReportDelay() const {
  return leader_.fleet.liveness.limits().interval * 2;
}

uint64_t SpaceReclaimer::FreeBytes(const PlacementCandidate& candidate) const {
  return std::min(candidate.free_bytes, leader_.fleet.AvailableBytes(candidate.server));
}

void SpaceReclaimer::OnRequest() {
  const auto is_nearly_full = [this](const PlacementCandidate& candidate) {
    return FreeBytes(candidate) < kNearlyFullBytes;
  };
  const std::vector<PlacementCandidate> candidates = leader_.fleet.Candidates({});
  if (leader_.machine().SumDeletedRecordBytes() == 0 ||
      absl::c_any_of(candidates, is_nearly_full)) {
    Reclaim();
  }
}

bool SpaceReclaimer::HasDeletedOnFullDisk(uint64_t chunk_bytes) {
  return absl::c_any_of(leader_.fleet.Candidates({}), [&](const PlacementCandidate& disk) {
    return FreeBytes(disk) < chunk_bytes + HeadroomBytes(disk.capacity_bytes) &&
           leader_.headroom.DoomedBytes(disk.server) > 0;
  });
}

void SpaceReclaimer::OnCopyBlocked(const ChunkStatus& chunk) {
  const SteadyTime now = leader_.Now();
  if (repair_checked_.has_value() && now - *repair_checked_ < kRepairCheckPause) return;
  const SteadyTime earliest = now - kRepairCheckPause;
  const SteadyTime searched = std::max(searched_until_.value_or(earliest), earliest);
  if (searched > now) return;
  const DoomedList& doomed = leader_.machine().FindShard(chunk.handle.shard())->doomed();
  searched_until_ = searched;
  for (const uint64_t sequence : ProtectedSequences(chunk)) {
    searched_until_ = *searched_until_ + kSearchPausePerEntry * static_cast<int64_t>(doomed.size());
    if (!IsDeleted(doomed, sequence)) return OnRepairBlocked(chunk.length_bytes);
  }
}

void SpaceReclaimer::OnRepairBlocked(uint64_t chunk_bytes) {
  const SteadyTime now = leader_.Now();
  if (repair_checked_.has_value() && now - *repair_checked_ < kRepairCheckPause) return;
  const SteadyTime checked = std::exchange(repair_checked_, now).value_or(now);
  leader_.bundles.Hurry();
  if (repair_shortage_.has_value()) {
    const bool took_all = repair_shortage_->took_all;
    if (took_all && now - repair_shortage_->since < kShortageBackoff) return;
    if (took_all || now - checked >= kRepairPause) repair_shortage_.reset();
  }
  if (!HasDeletedOnFullDisk(chunk_bytes)) return;
  if (!repair_shortage_.has_value()) repair_shortage_ = Shortage{.since = now};
  if (Step(repair_shortage_->since, 0)) repair_shortage_ = Shortage{.since = now, .took_all = true};
}

void SpaceReclaimer::OnPlacement(absl::Span<const PlacementCandidate> candidates,
                                 const ChunksToPlace& write) {
  const auto fits = [&](const Shortage& need) {
    const auto with_space = absl::c_count_if(candidates, [&](const PlacementCandidate& candidate) {
      return FreeBytes(candidate) >= need.chunk_bytes;
    });
    return static_cast<size_t>(with_space) >= need.servers;
  };
  const SteadyTime now = leader_.Now();
  if (shortage_.has_value() && (fits(*shortage_) || now - shortage_->since >= kShortageBackoff)) {
    shortage_.reset();
  }
  if (shortage_.has_value() && shortage_->took_all) return;
  Shortage need{std::min<size_t>(write.wanted_replicas, candidates.size()), write.chunk_bytes,
                shortage_.has_value() ? shortage_->since : now};
  if (fits(need)) return;
  need.took_all = Step(need.since, BytesToFree(candidates, write));
  if (logging_) shortage_ = need;
}

void SpaceReclaimer::OnRefusal(absl::Span<const PlacementCandidate> candidates,
                               const ChunksToPlace& write) {
  Reclaim(BytesToFree(candidates, write));
  uint64_t replicas = 0;  // that would fit without promises
  for (const PlacementCandidate& candidate : candidates) {
    const ServerReport& report = *leader_.fleet.FindReport(candidate.server);
    const uint64_t free =
        report.capacity_bytes - std::min(report.used_bytes, report.capacity_bytes);
    replicas += std::min<uint64_t>(free / write.chunk_bytes, write.chunk_count);
  }
  if (replicas >= uint64_t{write.required_replicas} * write.chunk_count) {
    blocked_by_promises_ = leader_.Now();
  }
}

void SpaceReclaimer::OnProgress() {
  last_freed_ = leader_.Now();
  if (InProgress()) last_progress_ = leader_.Now();
}

bool SpaceReclaimer::InProgress() const {
  const auto recent = [&](const std::optional<SteadyTime>& time) {
    return time.has_value() && leader_.Now() - *time < ReportDelay();
  };
  return logging_ || recent(last_progress_) || recent(blocked_by_promises_);
}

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
