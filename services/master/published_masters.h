// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::master {

// The Join that makes the configuration list the group's current voters, as its leader sees them.
// None if it does already, or if the group is not in the configuration or is leaving. Pure.
//
// Clients accept only lists of 1, 3 or 5 masters. An even number of voters is padded with a learner
// or a master that is listed now; failing that, a voter other than the leader is left out.
std::optional<v1::JoinRequest> PlanPublication(const v1::GetMembersResponse& members,
                                               const v1::QueryResponse& cluster);

}  // namespace ballast::master
