// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

// How many groups of masters a cluster of ballastd should have
// (docs/internals/decisions/0041-master-groups.md). Pure.

namespace ballast::client {

// A number of machines or seats for each zone.
using ZoneCounts = std::map<std::string, size_t>;

// Whether so many groups can have their own machines, with at most `seats_per_zone` of a group in
// one zone.
bool GroupsFit(const ZoneCounts& machines, size_t groups, size_t seats_per_zone);

// The value of GroupLayout.seats_per_zone that the seats of one group meet.
size_t SeatsPerZoneOf(const ZoneCounts& seats);

struct GroupCount {
  uint32_t present = 1;  // including one that is forming, and without one that is merging
  uint32_t wanted = 1;
  size_t seats_per_zone = 0;       // that the present groups are to meet
  size_t seats_per_zone_best = 0;  // that one group could meet, and that a further group must allow
  std::string limit;               // for the operator; usually empty
};

// `fixed` is Settings.master_groups. Counts the active nodes, whether they are alive or not.
//
// Guarantees: a node that joins never lowers `wanted` below `present`. Once `present` has reached
// `wanted`, that stays. Without `fixed`, the removal of one node does not undo the latest growth.
GroupCount CountGroups(const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards,
                       uint32_t fixed);

}  // namespace ballast::client
