// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/health/cluster_nodes.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

// What a cluster of ballastd does when machines join, leave and fail. Pure.

namespace ballast::standalone {

// A voter or learner that is silent for this long gives its place to a machine that responds.
inline constexpr uint64_t kReplaceSilentAfterMs = 5 * 60 * 1000;
// The same for one that the group no longer wants, or that does not count yet.
inline constexpr uint64_t kDropSilentAfterMs = 5000;

// 1, 3 or 5.
using client::VotersFor;

struct GroupView {
  const v1::ListNodesResponse& cluster;
  const std::set<uint32_t>& alive;      // nodes with a live chunk server
  const v1::GetMembersResponse& group;  // as its leader reports it
  size_t port_offset = 0;               // of the group's members from their nodes' addresses
  const v1::GroupLayout::Group* seats = nullptr;  // if the layout has the group
  std::set<uint32_t> incomplete = {};  // nodes that lack what a survivor needs (survivor_state.h)
};

// The next change toward VotersFor(active nodes) voters, in as many zones as possible, and one
// learner. Voters are added only when enough learners have caught up to reach an odd number. A
// group with a member that is not a ballastd is left to its operator.
//
// With `seats`, the change is toward exactly those voters instead. A voter without a seat that
// responds stays until its successor votes.
//
// An incomplete node replaces no other: it is not promoted, and is the first to be demoted.
std::optional<v1::ChangeMembersRequest> PlanMemberChange(const GroupView& view);

// Whether a running node has to stay, because it is complete and at least half of the other voters are not.
bool IsNeededAsSurvivor(const GroupView& view, uint32_t node_id);

// The settings for a cluster that has more machines than ever before; empty if they can stay.
std::optional<v1::UpdateSettingsRequest> PlanReplicas(const v1::Settings& settings,
                                                      size_t machines);

// Whether a chunk server of a leaving node can be removed now, at the given cost.
bool MayRemoveServer(const v1::CheckRemovalResponse& cost, bool alive, bool forced);

// The registry with only the chunk servers of the ballastd at `address`: those in `server_ids`, and
// those on its ports. Disk paths and hosts can repeat among nodes.
v1::Registry OwnServers(v1::Registry registry, const std::string& address,
                        const std::set<std::string>& server_ids);

// What brings the servers of a node that do not run, such as those of failed and replaced disks, to
// its host and zone. Otherwise they would count as another machine after the node has moved.
std::vector<v1::RegisterChunkServerRequest> PlanAbsentServers(const v1::Registry& registry,
                                                              const v1::Node& node,
                                                              const std::set<std::string>& running);

}  // namespace ballast::standalone
