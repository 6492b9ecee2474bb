// SPDX-License-Identifier: Apache-2.0
#include "client/admin/readiness_gate.h"

#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "client/admin/disk_states.h"
#include "client/admin/machines.h"
#include "client/admin/member_status.h"
#include "client/admin/new_objects.h"
#include "client/admin/redundancy_rules.h"
#include "client/admin/survivor_findings.h"

namespace ballast::client {
namespace {

struct GateWait {
  StopObstacle::Kind kind = StopObstacle::Kind::kUnknown;
  bool times_out = false;
};

// Selects the obstacles that one node waits for.
class GatePlanner {
 public:
  GatePlanner(const StopEvidence& evidence, uint32_t node_id)
      : evidence_(evidence),
        status_(evidence.status),
        machines_(status_),
        node_id_(node_id),
        node_(machines_.NodeWithId(node_id)),
        disks_(DiskStates(status_)) {
    const std::set<const v1::Node*> silent = SilentNodes(status_);
    for (const v1::Node& node : status_.nodes) {
      if (&node == node_ || !IsStaying(node)) continue;
      ++(silent.contains(&node) ? others_down_ : others_running_);
    }
    has_failure_ =
        others_down_ > 0 || absl::c_any_of(disks_, [&](const DiskState& disk) {
          const v1::Node* const owner = machines_.NodeOfServer(disk.server_id);
          return disk.kind == DiskState::Kind::kFailed && owner != nullptr && IsStaying(*owner);
        });
  }

  std::vector<GateWait> Plan() const {
    const auto groups = ByGroup(status_.members);
    const auto has_leader = [](absl::Span<const MemberStatus> group) {
      return LeaderOf(group) != nullptr;
    };
    if (groups.empty() || !absl::c_all_of(groups, has_leader)) return {{.kind = Kind::kUnknown}};
    const bool leads = LeaderOf(groups.front())->status->node_id() == node_id_;
    if (leads && (IsLoneStore(status_) || (node_ != nullptr && others_running_ == 0))) return {};
    if (node_ == nullptr) return {{.kind = Kind::kUnknown, .times_out = true}};
    if (!IsStaying(*node_)) return {};

    const bool newest = IsNewest();
    std::vector<GateWait> waits;
    for (const StopObstacle& obstacle : FindStopObstacles(evidence_, kAnyMachine)) {
      const Kind kind = obstacle.kind;
      if (obstacle.cause == node_id_) {
        waits.push_back({.kind = kind, .times_out = kind != Kind::kCatchingUp});
      } else if (kind == Kind::kUnknown || kind == Kind::kTooFewVoters) {
        waits.push_back({.kind = kind, .times_out = !newest});
      } else if (newest && WaitsForData(kind)) {
        waits.push_back({.kind = kind});
      }
    }
    if (!AreOwnDisksInUse()) waits.push_back({.kind = Kind::kCatchingUp, .times_out = true});
    if (newest) AddRepair(waits);
    return waits;
  }

 private:
  using Kind = StopObstacle::Kind;

  // Whether the node has the most recent disk, or has joined last, as it does with its old disks after
  // a recovery. Some other running node is always neither.
  bool IsNewest() const {
    const v1::Node* latest = nullptr;
    for (const DiskState& disk : disks_) {
      const v1::Node* const owner = machines_.NodeOfServer(disk.server_id);
      if (owner != nullptr && IsStaying(*owner)) latest = owner;
    }
    const auto joined_later = [&](const v1::Node& node) {
      return IsStaying(node) && node.node_id() > node_id_;
    };
    return latest == node_ ||
           (others_running_ >= 2 && absl::c_none_of(status_.nodes, joined_later));
  }

  bool LacksDisks() const {
    return has_failure_ && PredictNewObjects(status_, disks_, {}).copies <
                               status_.registry.settings().default_replicas();
  }

  // Unreadable objects may return with what has failed. A machine that is down blocks evictions itself.
  bool WaitsForData(Kind kind) const {
    if (kind == Kind::kUnreadable) return has_failure_;
    return kind == Kind::kRebuilding && others_down_ == 0 && !LacksDisks();
  }

  // For a moment after a start, the leaders still see the disks as they were before it.
  bool AreOwnDisksInUse() const {
    for (const MemberStatus& member : status_.members) {
      if (!member.status.ok() || member.status->node_id() != node_id_) continue;
      for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
        if (!disk.server_id().empty() && machines_.NodeOfServer(disk.server_id()) != node_)
          return false;
      }
      if (IsIncompleteNode(status_, member.status->process_id())) return false;
    }
    return !node_->server_ids().empty() && absl::c_none_of(disks_, [&](const DiskState& disk) {
      const bool unused =
          disk.kind == DiskState::Kind::kUnhealthy ||
          (disk.kind == DiskState::Kind::kFailed && disk.problem == kServerIsSilent) ||
          (disk.kind == DiskState::Kind::kWritable && disk.fails_writes);
      return unused && machines_.NodeOfServer(disk.server_id) == node_;
    });
  }

  // Copies beyond those that another stop needs are waited for only while repair advances.
  void AddRepair(std::vector<GateWait>& waits) const {
    const Redundancy redundancy =
        AssessRedundancy(status_, evidence_.copies, evidence_.maintenance);
    const bool lacking = redundancy.objects_below_wanted > redundancy.objects_unavailable;
    const bool advances = absl::c_any_of(evidence_.maintenance, [&](const auto& group) {
      const v1::RepairState& repair = group.maintenance.repair();
      return (lacking || repair.bytes_short() > 0) &&
             (repair.copies_under_way() > 0 || repair.bytes_per_second() > 0);
    });
    if (advances || (lacking && !LacksDisks()))
      waits.push_back({.kind = Kind::kRebuilding, .times_out = !advances});
  }

  const StopEvidence& evidence_;
  const ClusterStatus& status_;
  const Machines machines_;
  const uint32_t node_id_;
  const v1::Node* const node_;
  const std::vector<DiskState> disks_;  // oldest first
  size_t others_running_ = 0;
  size_t others_down_ = 0;
  bool has_failure_ = false;  // of a machine that stays, or of one of its disks
};

}  // namespace

void ReadinessGate::OnEvidence(const StopEvidence& evidence, SteadyTime now) {
  if (!obstacle_.has_value()) return;
  const std::vector<GateWait> waits = GatePlanner(evidence, node_id_).Plan();
  const auto firm = absl::c_find_if(waits, [](const GateWait& wait) { return !wait.times_out; });
  if (firm != waits.end()) {
    obstacle_ = firm->kind;
    deadline_.reset();
    return;
  }
  if (!deadline_.has_value()) deadline_ = now + kGateTimeout;
  obstacle_ = !waits.empty() && now < *deadline_ ? std::optional(waits.front().kind) : std::nullopt;
}

}  // namespace ballast::client
