// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "node/cluster/seat_plan.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_status.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

// How groups of masters are formed and merged (docs/internals/decisions/0041-master-groups.md): what
// the supervisor does next, and what a node does with its own master. Pure.

namespace ballast::standalone {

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
