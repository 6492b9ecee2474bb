// SPDX-License-Identifier: Apache-2.0
#include "client/admin/may_stop.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "client/admin/member_status.h"
#include "client/admin/new_objects.h"
#include "client/admin/redundancy_rules.h"
#include "client/admin/store_findings.h"
#include "client/admin/survivor_findings.h"
#include "common/base/printable.h"
#include "common/types/voter_count.h"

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

// None unless all shards were counted.
std::optional<uint64_t> CountUnreadable(const ClusterStatus& status, const GroupCopies& copies) {
  uint64_t shards = 0;
  uint64_t objects = 0;
  for (const auto& [group, counts] : copies) {
    if (!counts.ok()) return std::nullopt;
    shards += counts->shards_counted();
    objects += counts->objects_by_copies().empty() ? 0 : counts->objects_by_copies(0);
  }
  return shards < status.shard_count ? std::nullopt : std::optional(objects);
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

}  // namespace ballast::client
