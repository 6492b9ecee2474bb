// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/space_reclaimer.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/shorten_grace.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kShortageBackoff = absl::Hours(1);
// No write asks for more at once.
constexpr uint64_t kNearlyFullBytes = GiB(16);

}  // namespace

void SpaceReclaimer::Reclaim() {
  if (logging_) return;
  const MasterMachine::Doomed doomed = leader_.machine().SumDoomed();
  if (doomed.handles == 0) return;
  if (!InProgress()) LogInfo("master.reclaiming_space", {{"bytes", doomed.disk_bytes}});
  logging_ = true;
  ShortenGrace(leader_.machine(), leader_.proposer(), 0, life_.Guard([this](const absl::Status&) {
    logging_ = false;  // after a failure the writer's next attempt starts again
    last_progress_ = leader_.Now();
  }));
}

uint64_t SpaceReclaimer::FreeBytes(const PlacementCandidate& candidate) const {
  const auto& available = leader_.fleet.FindReport(candidate.server)->available_bytes;
  return std::min(candidate.free_bytes, available.value_or(candidate.free_bytes));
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

void SpaceReclaimer::OnRepairBlocked() {
  const SteadyTime now = leader_.Now();
  if ((repair_checked_.has_value() && now - *repair_checked_ < absl::Seconds(1)) ||
      (repair_reclaimed_.has_value() && now - *repair_reclaimed_ < kShortageBackoff)) {
    return;
  }
  repair_checked_ = now;
  const MasterMachine::Doomed doomed = leader_.machine().SumDoomed();
  if (doomed.last_due_ms <= doomed.last_grace_due_ms) return;
  repair_reclaimed_ = now;
  Reclaim();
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
  if (shortage_.has_value() && !fits(*shortage_) && now - shortage_->since < kShortageBackoff)
    return;
  shortage_.reset();
  const Shortage need{std::min<size_t>(write.wanted_replicas, candidates.size()), write.chunk_bytes,
                      now};
  if (fits(need)) return;
  Reclaim();
  if (logging_) shortage_ = need;
}

void SpaceReclaimer::OnRefusal(absl::Span<const PlacementCandidate> candidates,
                               const ChunksToPlace& write) {
  Reclaim();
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
  if (InProgress()) last_progress_ = leader_.Now();
}

bool SpaceReclaimer::InProgress() const {
  // A chunk server takes up to one interval to measure its file system and another to report it.
  const absl::Duration report_delay = leader_.fleet.liveness.limits().interval * 2;
  const auto recent = [&](const std::optional<SteadyTime>& time) {
    return time.has_value() && leader_.Now() - *time < report_delay;
  };
  return logging_ || recent(last_progress_) || recent(blocked_by_promises_);
}

}  // namespace ballast::master
