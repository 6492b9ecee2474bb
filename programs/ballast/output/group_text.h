// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/admin/shard_arrival.h"
#include "protos/admin_groups.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// What `ballast` prints for people of groups and their shards. Pure: text out of values.

// Each group with its masters, its weight and the number of its shards, and what is on its way to and from it.
std::string GroupsText(const v1::QueryResponse& cluster);

// Who owns the shards, one line a group: "group 1: 0-3, 7". `wanted`: of these only; empty: all.
// Requires: each is one of the cluster.
std::string ShardsText(const v1::QueryResponse& cluster, const std::vector<uint32_t>& wanted);

// What the shard controller and the groups say of one shard.
std::string ShardText(const v1::ShardExplanation& shard);

std::string MigrationsText(const v1::ListMigrationsResponse& migrations);

// The number of groups in a cluster of ballastd, and the steps in progress. Empty while one group is all
// that it has and wants.
std::string MasterGroupsText(const v1::admin::MasterGroups& groups);

// One line: how far the shards are that somebody waits for.
std::string ArrivalText(const ArrivalProgress& progress);

}  // namespace ballast::client
