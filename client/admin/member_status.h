// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "client/master/master_api.h"
#include "client/public/cancellation.h"
#include "client/public/cluster_status.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

// How the members of the cluster's groups are: each is asked for itself, so that one that is away, new
// or behind is seen while the others still make up for it.

namespace ballast::client {

// All masters, group by group. Everybody is asked at the same time, once, for 2 s in a quiet cluster.
std::vector<MemberStatus> AskMasters(MasterApi& api, const v1::Configuration& configuration,
                                     Cancellation* cancel);

// All shard controllers, by node id: also those that `known` does not name, as long as one of the
// named answers. If none does, these. As AskMasters, but twice if some were not named.
std::vector<ControllerStatus> AskControllers(MasterApi& api, const std::vector<std::string>& known,
                                             Cancellation* cancel);

// Asks each group who its members are, sets their roles, and adds and asks those that are missing.
// One that timed out although its group hears it is asked again, for longer.
// Where a group does not say, all remain voters.
void AskRoles(MasterApi& api, std::vector<MemberStatus>& members, Cancellation* cancel);
void AskRoles(MasterApi& api, std::vector<ControllerStatus>& controllers, Cancellation* cancel);

// `members` by group, in their order.
std::vector<absl::Span<const MemberStatus>> ByGroup(const std::vector<MemberStatus>& members);

// Who leads this group; null: nobody. Of two that say so, the one of the later term.
template <typename Member>
const Member* LeaderOf(absl::Span<const Member> group) {
  const Member* leader = nullptr;
  for (const Member& member : group) {
    if (member.status.ok() && member.status->is_leader() &&
        (leader == nullptr || member.status->term() > leader->status->term())) {
      leader = &member;
    }
  }
  return leader;
}

// True if `member` responds, has caught up and hears the leader, if there is one.
template <typename Member>
bool FollowsItsGroup(absl::Span<const Member> group, const Member& member) {
  return member.status.ok() && !member.status->catching_up() &&
         (member.status->is_leader() || !member.status->leader_address().empty() ||
          LeaderOf(group) == nullptr);
}

// Committed entries that `member` does not have on its disk. Requires: both have answered.
template <typename Member>
uint64_t EntriesBehind(const Member& leader, const Member& member) {
  const uint64_t committed = leader.status->committed_index();
  return committed - std::min(committed, member.status->durable_index());
}

}  // namespace ballast::client
