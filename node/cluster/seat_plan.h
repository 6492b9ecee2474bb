// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/group_count.h"
#include "protos/cluster_service.pb.h"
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
  // Without the seat of the node `except`.
  client::ZoneCounts ZonesOf(const Group& group, uint32_t except = 0) const;

 private:
  struct Need {
    const Group* group;
    uint32_t replaces;
  };

  const v1::Node& NodeOf(uint32_t node_id) const { return *nodes_.at(node_id); }
  bool IsActive(uint32_t node_id) const;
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

}  // namespace ballast::standalone
