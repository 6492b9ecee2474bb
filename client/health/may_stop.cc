// SPDX-License-Identifier: Apache-2.0
#include "client/health/may_stop.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/health/findings.h"
#include "client/health/new_objects.h"
#include "client/health/redundancy_rules.h"
#include "client/health/store_findings.h"
#include "common/base/printable.h"
#include "common/types/cluster/nodes.h"

namespace ballast::client {
namespace {

// Separate chunk servers on the node's host stop with it.
bool StopsWith(const Machines& machines, const v1::RegisteredServer& server, const v1::Node& node) {
  const v1::Node* const owner = machines.NodeOfServer(server.server_id());
  return owner != nullptr ? owner == &node : OnSameHost(server.address(), node.address());
}

// The chunk servers that stop with `node`, or whose own stop the status does not show yet.
std::set<std::string> StoppingServers(const StopEvidence& evidence, const v1::Node& node) {
  const Machines machines(evidence.status);
  const std::set<const v1::Node*> silent = SilentNodes(evidence.status);
  std::set<std::string> ids;
  for (const v1::RegisteredServer& server : evidence.status.registry.servers()) {
    if (server.state() == v1::SERVER_STATE_REMOVED) continue;
    const v1::Node* const owner = machines.NodeOfServer(server.server_id());
    const bool unnoticed =
        owner != nullptr && !silent.contains(owner) && !IsNodeRunning(evidence, owner->node_id());
    if (unnoticed || StopsWith(machines, server, node)) ids.insert(server.server_id());
  }
  return ids;
}

// Unreadable objects, and unfinished uploads that need the discounted servers (CopyCensus::CountDraft).
uint64_t CountInNoZone(const GroupCopies& copies) {
  uint64_t count = 0;
  for (const auto& [group, counts] : copies) {
    if (counts.ok() && !counts->objects_by_zones().empty()) count += counts->objects_by_zones(0);
  }
  return count;
}

// Collects the obstacles of one FindStopObstacles call.
class StopAssessment {
 public:
  StopAssessment(const StopEvidence& evidence, uint32_t node_id)
      : evidence_(evidence),
        status_(evidence.status),
        machines_(status_),
        node_id_(node_id),
        node_(machines_.NodeWithId(node_id)),
        disks_(DiskStates(status_)),
        silent_(SilentNodes(status_)),
        redundancy_(AssessRedundancy(status_, evidence.copies, evidence.maintenance)) {}

  std::vector<StopObstacle> Run() && {
    if (IsLoneStore(status_)) return {{Kind::kOnlyVoter, "the store has no other machine"}};
    if (status_.nodes.empty() || (node_id_ != kAnyMachine && node_ == nullptr)) {
      return {{Kind::kUnknown, "the shard controllers have not listed the machine"}};
    }
    AssessGroup(0, "the shard controllers", absl::MakeConstSpan(status_.controllers));
    for (const absl::Span<const MemberStatus> group : ByGroup(status_.members)) {
      const uint32_t id = group.front().group;
      AssessGroup(id, absl::StrCat("the masters of group ", id), group);
    }
    AssessOtherMachines();
    if (!redundancy_.known) {
      Add(Kind::kUnknown, redundancy_.headline);
    } else if (evidence_.maintenance.empty()) {
      Add(Kind::kUnknown, "the masters have not reported the state of repair");
    } else {
      AssessData();
      AssessRebuild();
      if (node_ != nullptr) AssessWrites();
    }
    std::ranges::stable_sort(obstacles_, {}, &StopObstacle::kind);
    return std::move(obstacles_);
  }

 private:
  using Kind = StopObstacle::Kind;

  void Add(Kind kind, const std::string& text, uint32_t cause = 0) {
    obstacles_.push_back({kind, PrintableText(text), cause});
  }
  // A machine that is down or leaving is not waited for: the other rules do not count on it.
  void WaitFor(const v1::Node* other, Kind kind, absl::string_view what) {
    if (other == nullptr || other == node_ || !IsStaying(*other) || silent_.contains(other)) return;
    Add(kind, absl::StrCat("machine ", other->name(), " ", what), other->node_id());
  }

  // By id, because the successor of a lost member responds at the same address.
  template <typename Member>
  static const Member* FindCurrent(absl::Span<const Member> group, const v1::GroupMember& seat) {
    if (!seat.responds() || !seat.caught_up()) return nullptr;
    for (const Member& member : group) {
      if (FollowsItsGroup(group, member) && member.status->node_id() == seat.node_id())
        return &member;
    }
    return nullptr;
  }

  template <typename Member>
  void AssessGroup(uint32_t id, const std::string& name, absl::Span<const Member> group) {
    const auto listed = evidence_.members.find(id);
    if (listed == evidence_.members.end()) return Add(Kind::kUnknown, name + " have no leader");
    if (listed->second.change_in_flight())
      Add(Kind::kUnknown, name + " are changing their members");
    size_t voters = 0;
    size_t remaining = 0;
    std::set<const v1::Node*> voting;
    bool supervised = true;  // a group with a separate program is left to its operator
    for (const v1::GroupMember& seat : listed->second.members()) {
      const bool separate = machines_.NodeOfMember(seat.address()) == nullptr;
      const v1::Node* const node = separate ? nullptr : machines_.NodeWithId(seat.node_id());
      const Member* const current = FindCurrent(group, seat);
      supervised &= !separate;
      if (current == nullptr) WaitFor(node, Kind::kCatchingUp, "has not caught up with " + name);
      if (!seat.voter()) continue;
      ++voters;
      if (node != nullptr && IsStaying(*node)) voting.insert(node);
      const bool stops =
          node_ != nullptr && (seat.node_id() == node_id_ ||
                               (separate && OnSameHost(seat.address(), node_->address())));
      if (!stops && current != nullptr && current->status->trouble().empty() &&
          !IsIncompleteNode(status_, current->status->process_id())) {
        ++remaining;
      }
    }
    const auto could_vote = [&](const v1::Node& node) {
      return voting.contains(&node) || (IsStaying(node) && !silent_.contains(&node));
    };
    const size_t wanted =
        VotersFor(static_cast<size_t>(absl::c_count_if(status_.nodes, could_vote)));
    if (supervised && voting.size() < wanted) {
      Add(Kind::kTooFewVoters,
          absl::StrCat(name, " have ", voting.size(), " of ", wanted, " voters"));
    }
    if (node_ == nullptr || remaining > voters / 2) return;
    if (voters == 1 && voting.contains(node_) && absl::c_count_if(status_.nodes, IsStaying) < 3) {
      return Add(Kind::kOnlyVoter, "it is the only voter of " + name);
    }
    Add(Kind::kMajority, absl::StrCat(name, " would lose their majority, with ", remaining, " of ",
                                      voters, " voters working"));
  }

  void AssessOtherMachines() {
    for (const DiskState& disk : disks_) {
      if (disk.kind != DiskState::Kind::kStarting || !status_.servers.ok()) continue;
      WaitFor(machines_.NodeOfServer(disk.server_id), Kind::kCatchingUp,
              "has not reported " + disk.name);
    }
    for (const v1::Node& node : status_.nodes) {
      const uint32_t id = node.node_id();
      if (FindNodeStatus(evidence_, id) != nullptr && !IsNodeRunning(evidence_, id))
        WaitFor(&node, Kind::kStopping, "is stopping");
    }
    for (const v1::Finding& finding : redundancy_.findings) {
      if (finding.code() != v1::Finding::CODE_PORT_UNREACHABLE) continue;
      for (const v1::Node& node : status_.nodes) {
        if (node.name() != finding.subject().name()) continue;
        WaitFor(&node, Kind::kUnreachable,
                "cannot be reached by all others at " + finding.subject().address());
      }
    }
  }

  void AssessData() {
    if (const uint64_t count = redundancy_.objects_unavailable; count > 0) {
      return Add(Kind::kUnreadable,
                 UnreadableText(status_.registry.settings(), count) + "; see 'ballast fsck'");
    }
    if (ServersToDiscount(evidence_, node_id_).empty()) return;
    const std::optional<uint64_t> count = CountUnreadable(status_, evidence_.copies_without);
    if (!count.has_value()) {
      Add(Kind::kUnknown, "the copies on the other machines could not be counted");
    } else if (*count > 0) {
      const std::string weaker = DescribeWeakerBuckets(status_.registry.settings());
      Add(Kind::kData,
          absl::StrCat(Quantity(*count, "object", "objects"), " would have no readable copy",
                       weaker.empty() ? "" : "; ", weaker));
    } else if (CountInNoZone(evidence_.copies_without) > CountInNoZone(evidence_.copies)) {
      Add(Kind::kData, "parts of unfinished uploads would have no readable copy");
    }
  }

  // Whether the settings protect every object from the loss of a zone when all disks work.
  bool WantsTwoZones() const {
    std::vector<DiskState> disks = disks_;
    for (DiskState& disk : disks) {
      if (disk.server_id.empty() || !disk.in_service()) continue;
      disk.kind = DiskState::Kind::kWritable;
      disk.fails_writes = false;
    }
    const auto fatal = PredictNewObjects(status_, disks, evidence_.maintenance).fatal;
    return fatal.has_value() && fatal->zones >= 2;
  }

  void AssessRebuild() {
    // Replacing a failed disk may take a stop, and the rebuild may need the new disk.
    const bool needs_service =
        node_ != nullptr && absl::c_any_of(disks_, [&](const DiskState& disk) {
          return disk.kind == DiskState::Kind::kFailed &&
                 machines_.NodeOfServer(disk.server_id) == node_;
        });
    if (needs_service || silent_.contains(node_)) return;
    const bool repairs_last_copies = absl::c_any_of(evidence_.maintenance, [](const auto& group) {
      return group.maintenance.repair().chunks_one_left() > 0;
    });
    if (!repairs_last_copies && !WantsTwoZones()) return;
    const bool lacking = redundancy_.objects_below_wanted > redundancy_.objects_unavailable;
    const uint64_t count = redundancy_.objects_on_one_machine;
    if (count > (lacking ? 0 : redundancy_.objects_with_one_copy)) {
      Add(Kind::kRebuilding,
          absl::StrCat(
              Quantity(count, "object depends", "objects depend"), " on one ", machines_.noun(),
              " until repair has finished",
              absl::c_any_of(disks_, [](const DiskState& disk) { return disk.lost(); })
                  ? " ('ballast status' says whether that needs a disk replaced or removed)"
                  : ""));
    }
  }

  void AssessWrites() {
    std::vector<DiskState> others = disks_;
    const std::set<std::string> stopping = StoppingServers(evidence_, *node_);
    std::erase_if(others, [&](const DiskState& disk) { return stopping.contains(disk.server_id); });
    const size_t copies = PredictNewObjects(status_, others, evidence_.maintenance).copies;
    const size_t needed = std::max(1u, status_.registry.settings().min_replicas());
    if (copies >= needed) return;
    Add(Kind::kWrites, absl::StrCat(Quantity(copies, "disk", "disks"),
                                    " would accept writes, and min-replicas is ", needed));
  }

  const StopEvidence& evidence_;
  const ClusterStatus& status_;
  const Machines machines_;
  const uint32_t node_id_;
  const v1::Node* const node_;  // null for kAnyMachine
  const std::vector<DiskState> disks_;
  const std::set<const v1::Node*> silent_;
  const Redundancy redundancy_;
  std::vector<StopObstacle> obstacles_;
};

}  // namespace

std::vector<StopObstacle> FindStopObstacles(const StopEvidence& evidence, uint32_t node_id) {
  return StopAssessment(evidence, node_id).Run();
}

const v1::GetGroupStatusResponse* FindNodeStatus(const StopEvidence& evidence, uint32_t node_id) {
  for (const auto* const masters : {&evidence.status.members, &evidence.spares}) {
    for (const MemberStatus& master : *masters) {
      if (master.status.ok() && master.status->node_id() == node_id) return &*master.status;
    }
  }
  return nullptr;
}

bool IsNodeRunning(const StopEvidence& evidence, uint32_t node_id) {
  const v1::GetGroupStatusResponse* const status = FindNodeStatus(evidence, node_id);
  return status != nullptr &&
         absl::c_none_of(status->node_storage().reports(), [](const auto& report) {
           return report.code() == v1::Finding::CODE_MACHINE_DOWN;
         });
}

std::set<std::string> ServersToDiscount(const StopEvidence& evidence, uint32_t node_id) {
  const Machines machines(evidence.status);
  const v1::Node* const node = machines.NodeWithId(node_id);
  if (node == nullptr) return {};
  std::set<std::string> ids = StoppingServers(evidence, *node);
  std::set<std::string> zones;
  for (const v1::RegisteredServer& server : evidence.status.registry.servers()) {
    if (ids.contains(server.server_id())) zones.insert(server.zone());
  }
  const bool survives_any_zone = absl::c_all_of(evidence.copies, [](const auto& group) {
    if (!group.second.ok()) return false;
    const auto& by_zones = group.second->objects_by_zones();
    return group.second->objects_by_copies().empty() ||
           (by_zones.size() > 2 && by_zones[0] + by_zones[1] == 0);
  });
  if (survives_any_zone && zones.size() == 1) ids.clear();
  return ids;
}

bool IsLoneStore(const ClusterStatus& status) {
  return status.nodes.empty() && status.controllers.size() == 1 && status.members.size() == 1;
}

const char* PublicText(StopObstacle::Kind kind) {
  using Kind = StopObstacle::Kind;
  switch (kind) {
    case Kind::kOnlyVoter:
      return "the store cannot run without this machine";
    case Kind::kMajority:
      return "the metadata would lose its majority";
    case Kind::kData:
      return "some objects would have no available copy";
    case Kind::kWrites:
      return "too few disks would accept writes";
    case Kind::kCatchingUp:
      return "a machine has not caught up";
    case Kind::kUnreachable:
      return "a machine cannot be reached by all others";
    case Kind::kStopping:
      return "another machine is stopping";
    case Kind::kTooFewVoters:
      return "a machine does not vote yet";
    case Kind::kUnreadable:
      return "some objects have no available copy";
    case Kind::kRebuilding:
      return "missing copies are not rebuilt yet";
    case Kind::kUnknown:
      break;
  }
  return "the state of the cluster is not known yet";
}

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
