// SPDX-License-Identifier: Apache-2.0
#include "client/admin/readiness_gate.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "client/admin/disk_states.h"
#include "client/admin/machines.h"
#include "client/admin/member_status.h"
#include "client/admin/redundancy_rules.h"
#include "client/admin/survivor_findings.h"

namespace ballast::client {
namespace {

struct GateWait {
  StopObstacle::Kind kind = StopObstacle::Kind::kUnknown;
  bool times_out = false;
};

bool HasAllLeaders(const ClusterStatus& status) {
  const auto groups = ByGroup(status.members);
  return !groups.empty() && absl::c_all_of(groups, [](absl::Span<const MemberStatus> group) {
    return LeaderOf(group) != nullptr;
  });
}

// Decides what one node waits for. All nodes derive the same roles from the same status: the anchor
// stays ready during a rebuild, and the two newest of the others are the guards.
class GatePlanner {
 public:
  GatePlanner(const StopEvidence& evidence, uint32_t node_id)
      : evidence_(evidence),
        status_(evidence.status),
        machines_(status_),
        node_id_(node_id),
        node_(machines_.NodeWithId(node_id)),
        disks_(DiskStates(status_)),
        obstacles_(FindStopObstacles(evidence, kAnyMachine)) {
    for (const v1::Node& node : status_.nodes) {
      if (!IsStaying(node)) continue;
      if (&node == node_ || IsNodeRunning(evidence, node.node_id())) {
        ranked_.push_back(&node);
      } else {
        down_.insert(&node);
      }
    }
    AssignRoles();
  }

  bool IsAnyDown() const { return !down_.empty(); }
  bool IsGuard() const { return HasRank(0) || HasRank(1); }
  uint32_t NodeToCountFor() const { return HasRank(1) ? ranked_[0]->node_id() : kAnyMachine; }

  // False if it is clear without a count that nothing has to be rebuilt.
  bool MayLackCopies() const {
    const auto works = [](const DiskState& disk) {
      return disk.kind == DiskState::Kind::kWritable || disk.kind == DiskState::Kind::kFull;
    };
    const auto is_idle = [](const MaintenanceClient::OfGroup& group) {
      const v1::RepairState& repair = group.maintenance.repair();
      return repair.bytes_short() == 0 && repair.chunks_one_left() == 0 &&
             repair.chunks_misplaced() == 0 && repair.shards_unsettled() == 0;
    };
    return evidence_.maintenance.empty() || !absl::c_all_of(disks_, works) ||
           !absl::c_all_of(evidence_.maintenance, is_idle);
  }

  // `guarding`: the previous result, which stands while the state is unknown.
  bool MustGuard(bool guarding, bool long_absence) const {
    if (!IsGuard()) return false;
    if (!IsDataAtRisk(guarding, long_absence))
      return guarding && Has(Kind::kUnknown) && MayLackCopies();
    if (HasRank(0)) return true;
    // A budget allows the eviction of the only unready pod.
    return absl::c_any_of(FindStopObstacles(evidence_, NodeToCountFor()), [](const auto& obstacle) {
      return obstacle.kind == Kind::kData || obstacle.kind == Kind::kUnreadable ||
             obstacle.kind == Kind::kUnknown;
    });
  }

  std::vector<GateWait> PlanStart() const {
    if (!HasAllLeaders(status_)) return {{.kind = Kind::kUnknown}};
    const bool leads = LeaderOf(ByGroup(status_.members).front())->status->node_id() == node_id_;
    if (leads && (IsLoneStore(status_) || (node_ != nullptr && ranked_.empty()))) return {};
    if (node_ == nullptr) return {{.kind = Kind::kUnknown, .times_out = true}};
    if (!IsStaying(*node_)) return {};

    std::vector<GateWait> waits = OwnWaits(*node_);
    // A node that rejoins with its old disks has only the highest id.
    const bool newest = HasRank(0) || (HasRank(1) && node_id_ > ranked_[0]->node_id());
    if (Has(Kind::kTooFewVoters))
      waits.push_back({.kind = Kind::kTooFewVoters, .times_out = !newest});
    if (Has(Kind::kUnknown))
      waits.push_back({.kind = Kind::kUnknown, .times_out = !newest || !MayLackCopies()});
    if (newest) AddRepair(waits);
    if (!IsDataAtRisk(/*guarding=*/false, /*long_absence=*/false)) return waits;
    if (node_ == anchor_) {
      // All other nodes may be guards.
      std::erase_if(waits, [](const GateWait& wait) { return wait.times_out; });
    } else {
      waits.push_back({.kind = Kind::kRebuilding, .times_out = true});  // until the guards notice
    }
    return waits;
  }

 private:
  using Kind = StopObstacle::Kind;

  // The owner of the newest disk comes first, since after a replacement it is unready already.
  void AssignRoles() {
    if (ranked_.empty()) return;
    const v1::Node* latest = nullptr;
    for (const DiskState& disk : disks_) {
      const v1::Node* const owner = machines_.NodeOfServer(disk.server_id);
      if (absl::c_linear_search(ranked_, owner)) latest = owner;
    }
    absl::c_sort(ranked_, [&](const v1::Node* a, const v1::Node* b) {
      return std::pair(a == latest, a->node_id()) > std::pair(b == latest, b->node_id());
    });
    const auto newest = ranked_.rend() - 1;
    const auto fit = std::find_if(ranked_.rbegin(), newest,
                                  [&](const v1::Node* node) { return OwnWaits(*node).empty(); });
    anchor_ = fit != newest ? *fit : ranked_.back();
    std::erase(ranked_, anchor_);
  }

  bool HasRank(size_t rank) const { return rank < ranked_.size() && ranked_[rank] == node_; }
  bool Has(Kind kind) const {
    return absl::c_any_of(obstacles_, [&](const auto& obstacle) { return obstacle.kind == kind; });
  }
  bool HasReplacedDisk() const {
    return absl::c_any_of(disks_, [](const DiskState& disk) {
      return disk.kind == DiskState::Kind::kReplaced || disk.kind == DiskState::Kind::kRetired;
    });
  }

  bool IsDataAtRisk(bool guarding, bool long_absence) const {
    if (down_.empty()) return Has(Kind::kRebuilding);
    // A machine that went down during a rebuild may have the last copies.
    if (guarding || HasReplacedDisk()) return Has(Kind::kRebuilding) || Has(Kind::kUnreadable);
    // The missing pod blocks evictions, and its return ends the risk. But if three others run, it may
    // have been scaled away.
    const bool disk_failed = absl::c_any_of(disks_, [&](const DiskState& disk) {
      return disk.lost() && !down_.contains(machines_.NodeOfServer(disk.server_id));
    });
    return Has(Kind::kRebuilding) && (disk_failed || (long_absence && ranked_.size() > 1));
  }

  std::vector<GateWait> OwnWaits(const v1::Node& node) const {
    std::vector<GateWait> waits;
    for (const StopObstacle& obstacle : obstacles_) {
      if (obstacle.cause != node.node_id()) continue;
      waits.push_back({.kind = obstacle.kind, .times_out = obstacle.kind != Kind::kCatchingUp});
    }
    if (!AreDisksInUse(node)) waits.push_back({.kind = Kind::kCatchingUp, .times_out = true});
    return waits;
  }

  // For a moment after a start, the leaders still see the disks as they were before it.
  bool AreDisksInUse(const v1::Node& node) const {
    if (const auto* const own = FindNodeStatus(evidence_, node.node_id())) {
      for (const v1::NodeStorageStatus::Disk& disk : own->node_storage().disks()) {
        if (!disk.server_id().empty() && machines_.NodeOfServer(disk.server_id()) != &node)
          return false;
      }
      if (IsIncompleteNode(status_, own->process_id())) return false;
    }
    return !node.server_ids().empty() && absl::c_none_of(disks_, [&](const DiskState& disk) {
      const bool unused =
          disk.kind == DiskState::Kind::kUnhealthy ||
          (disk.kind == DiskState::Kind::kFailed && disk.problem == kServerIsSilent) ||
          (disk.kind == DiskState::Kind::kWritable && disk.fails_writes);
      return unused && machines_.NodeOfServer(disk.server_id) == &node;
    });
  }

  // Copies beyond those that another stop needs delay a start only while a replaced disk is rebuilt.
  void AddRepair(std::vector<GateWait>& waits) const {
    const Redundancy redundancy =
        AssessRedundancy(status_, evidence_.copies, evidence_.maintenance);
    const bool lacking = redundancy.objects_below_wanted > redundancy.objects_unavailable;
    const bool advances = absl::c_any_of(evidence_.maintenance, [&](const auto& group) {
      const v1::RepairState& repair = group.maintenance.repair();
      return (lacking || repair.bytes_short() > 0) &&
             (repair.copies_under_way() > 0 || repair.bytes_per_second() > 0);
    });
    if (advances || (lacking && down_.empty()))
      waits.push_back({.kind = Kind::kRebuilding, .times_out = !advances || !HasReplacedDisk()});
  }

  const StopEvidence& evidence_;
  const ClusterStatus& status_;
  const Machines machines_;
  const uint32_t node_id_;
  const v1::Node* const node_;
  const std::vector<DiskState> disks_;  // oldest first
  const std::vector<StopObstacle> obstacles_;
  // Each staying node is in one of these.
  const v1::Node* anchor_ = nullptr;
  std::vector<const v1::Node*> ranked_;  // newest first
  std::set<const v1::Node*> down_;       // or stopping
};

}  // namespace

std::optional<uint32_t> ReadinessGate::OnStatus(const StopEvidence& evidence, SteadyTime now) {
  const auto track = [now](std::optional<SteadyTime>& since, bool applies) {
    since = applies ? std::optional(since.value_or(now)) : std::nullopt;
  };
  track(leaderless_since_, !HasAllLeaders(evidence.status));
  track(unlisted_since_, evidence.status.nodes.empty());
  const GatePlanner planner(evidence, node_id_);
  track(absence_since_, planner.IsAnyDown());
  // Without the list of nodes, a guard cannot tell whether the anchor still runs.
  guarding_ &=
      unlisted_since_.has_value() ? now - *unlisted_since_ < kGateTimeout : planner.IsGuard();
  const bool counts = obstacle().has_value() || (planner.IsGuard() && planner.MayLackCopies());
  return counts ? std::optional(planner.NodeToCountFor()) : std::nullopt;
}

void ReadinessGate::OnEvidence(const StopEvidence& evidence, SteadyTime now) {
  const GatePlanner planner(evidence, node_id_);
  const bool long_absence = now - absence_since_.value_or(now) >= kGateAbsenceTimeout;
  if (!evidence.status.nodes.empty()) guarding_ = planner.MustGuard(guarding_, long_absence);
  if (!start_obstacle_.has_value()) return;
  const std::vector<GateWait> waits = planner.PlanStart();
  const auto firm = absl::c_find_if(waits, [](const GateWait& wait) { return !wait.times_out; });
  if (firm != waits.end()) {
    start_obstacle_ = firm->kind;
    deadline_.reset();
    return;
  }
  if (!deadline_.has_value()) deadline_ = now + kGateTimeout;
  start_obstacle_ =
      !waits.empty() && now < *deadline_ ? std::optional(waits.front().kind) : std::nullopt;
}

}  // namespace ballast::client
