// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "client/health/cluster_nodes.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_status.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::standalone {

// The members of each group of masters that has a leader, as that reports them; by group.
using GroupLeaders = std::map<uint32_t, v1::GetMembersResponse>;

struct GroupsView {
  const v1::ListNodesResponse& cluster;
  const v1::QueryResponse& shards;
  const std::set<uint32_t>& alive;  // active nodes with a live chunk server
  const GroupLeaders& leaders;
  uint32_t fixed = 0;          // Settings.master_groups
  uint64_t leaderless_ms = 0;  // of the group that has not joined yet
};

struct SeatChange {
  uint32_t group = 0;
  uint32_t node = 0;      // 0: the seat becomes vacant
  uint32_t replaces = 0;  // 0: it was vacant
};

// Chooses the machines for the seats of the layout's groups. Pure; its arguments outlive it.
//
// A seat goes only to a live machine that no other group has as a member, so no two groups wait for
// each other. A group without a leader keeps its seats.
class SeatPlanner {
 public:
  using Group = v1::GroupLayout::Group;

  SeatPlanner(const GroupsView& view, size_t seats_per_zone);

  // For a seat whose machine has failed or that a serving group lacks; in a crowded zone if there is
  // no other.
  std::optional<SeatChange> ReplaceFailed() const;
  // True if a serving group needs such a replacement.
  bool AwaitsSpare() const;
  // For a seat whose machine is leaving or in a crowded zone, or that a forming group lacks. If no
  // spare is in a suitable zone, another group takes one, and so releases a machine that is.
  std::optional<SeatChange> Rearrange() const;

  // A spare in a zone with the fewest leaders; another one for each id. 0: there is none.
  uint32_t ChooseFounder(uint32_t group_id) const;
  // Every machine with a seat votes, and no change of the members is due.
  bool IsSteady(const Group& group) const;
  bool IsActive(uint32_t node_id) const;
  // Without the seat of the node `except`.
  client::ZoneCounts ZonesOf(const Group& group, uint32_t except = 0) const;

 private:
  struct Need {
    const Group* group;
    uint32_t replaces;
  };

  const v1::Node& NodeOf(uint32_t node_id) const { return *nodes_.at(node_id); }
  const v1::GetMembersResponse* LeaderOf(const Group& group) const;
  bool LacksVoter(const Group& group) const;
  bool HasFailed(const Group& group, uint32_t node_id) const;
  bool NeverTookSeat(const Group& group, uint32_t node_id) const;
  std::vector<Need> FailedSeats() const;
  std::vector<Need> MisplacedSeats() const;
  std::optional<SeatChange> Fill(const Need& need, size_t seats_per_zone) const;
  std::optional<SeatChange> ReleaseMachineFor(const Need& need) const;

  const GroupsView& view_;
  const size_t seats_per_zone_;
  std::map<uint32_t, const v1::Node*> nodes_;
  std::vector<const Group*> groups_;                     // that are founded and have a leader
  std::map<std::string, std::vector<uint32_t>> spares_;  // by zone; none is empty
};

// How groups of masters are formed and merged: what the supervisor does next, and what a node does
// with its own master. Pure.
//
// A group cannot exist twice: it gets no second member while it is founding, nobody founds it
// afterwards, and ids are never reused. If its founder is lost in between, it is abandoned. Each
// step is one conditional request, so a new supervisor needs no handover.

// A group that has not joined, and has no leader for this long, is given up.
inline constexpr uint64_t kAbandonLeaderlessAfterMs = 30'000;

// One conditional request to the shard controller.
struct GroupStep {
  enum class Kind {
    kRecordSeats,  // of group 1, before there is a second group
    kFound,        // a new group with its founder
    kConfirm,      // the founder leads it
    kSeat,
    kJoin,
    kServe,  // it has joined
    kLeave,
    kRepublish,  // the addresses of a group that is leaving
    kDissolve,   // it has left
    kAbandon,    // it has not joined
    kSetSeatsPerZone,
    kForgetSeats,  // group 1 is alone again
  };

  Kind kind;
  SeatChange subject;  // the group, and for kFound and kSeat the nodes
  std::variant<v1::SetGroupLayoutRequest, v1::JoinRequest, v1::LeaveRequest> request;
};

// The members of the groups follow their seats by PlanMemberChange.
std::optional<GroupStep> PlanGroupStep(const GroupsView& view);

// With several groups, the controllers' leader gives way if its machine also leads masters. Returns the
// voters that could take over; none: it stays. `controllers` is that leader's report.
std::vector<v1::GroupMember> ControllerSuccessors(const GroupsView& view,
                                                  const v1::GetMembersResponse& controllers);

// Whether a group of masters has, or may have, the node as a member, or is about to add it.
bool HoldsMetadata(const GroupsView& view, uint32_t node_id);

// What a node's master is to be formatted as. Without a seat, it is a spare of group 1.
struct MasterRole {
  uint32_t group = 1;
  bool founds = false;  // as the only voter, and not as a spare
};
MasterRole RoleOfNode(const v1::GroupLayout& layout, uint32_t node_id);

// A master's directory is discarded only if one of these two holds.
//
// The master was never added to its group, or the group's `leader` (null: none) has removed it.
bool IsReleased(const v1::GetMembersResponse& own, const v1::GetMembersResponse* leader);
// Its group has left the cluster, or was abandoned. `applied` is the controller's configuration of
// the number own.config_version(); it shows whether the controller remembers the group's shards.
bool IsDissolved(const v1::GetGroupStatusResponse& own, const v1::GroupLayout& layout,
                 const v1::QueryResponse& current, const v1::QueryResponse& applied);

}  // namespace ballast::standalone
