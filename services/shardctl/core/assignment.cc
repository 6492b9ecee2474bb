// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/assignment.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/base/check.h"
#include "common/routing/shard_router.h"

namespace ballast::shardctl {
namespace {

// How much a shard belongs with a group: the one thing that chooses among equally cheap plans.
uint64_t Affinity(ShardId shard, GroupId group) {
  std::string bytes(8, '\0');
  for (size_t i = 0; i < 4; ++i) {
    bytes[i] = static_cast<char>(shard.value() >> (8 * i));
    bytes[4 + i] = static_cast<char>(group.value() >> (8 * i));
  }
  return StableHash(bytes);
}

// Shards that each group holds now; those of no group stand under 0.
using Holdings = std::map<GroupId, std::vector<ShardId>>;

Holdings HoldingsOf(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups) {
  Holdings holdings;
  for (const GroupId group : groups) {
    holdings[group];
  }
  for (size_t i = 0; i < owners.size(); ++i) {
    const bool stays = std::binary_search(groups.begin(), groups.end(), owners[i]);
    holdings[stays ? owners[i] : GroupId(0)].push_back(ShardId(static_cast<uint32_t>(i)));
  }
  return holdings;
}

// Each group's part, rounded down. What is left over goes, one each, to groups whose part is no whole number:
// first to those that hold most above their target, ties to lower ids.
std::map<GroupId, size_t> TargetsOf(const Holdings& holdings, size_t shard_count,
                                    const std::vector<GroupId>& groups,
                                    const GroupWeights& weights) {
  const auto weight_of = [&](GroupId group) {
    const auto weight = weights.find(group);
    return weight == weights.end() ? size_t{1} : size_t{weight->second};
  };
  size_t total = 0;
  for (const GroupId group : groups) {
    total += weight_of(group);
  }
  std::map<GroupId, size_t> targets;
  std::vector<std::pair<int64_t, GroupId>> rounded;  // what it holds above its target, negated
  size_t left = shard_count;
  for (const GroupId group : groups) {
    const size_t part = shard_count * weight_of(group);
    targets[group] = part / total;
    left -= part / total;
    if (part % total != 0) {
      rounded.emplace_back(
          static_cast<int64_t>(part / total) - static_cast<int64_t>(holdings.at(group).size()),
          group);
    }
  }
  std::sort(rounded.begin(), rounded.end());
  for (size_t i = 0; i < left; ++i) {
    ++targets[rounded.at(i).second];
  }
  return targets;
}

// What groups hold above their targets and what has no owner, by shard. A group lets go of the
// shards that belong with it least.
std::vector<ShardId> ShardsToPlace(const Holdings& holdings,
                                   const std::map<GroupId, size_t>& targets) {
  std::vector<ShardId> homeless;
  for (const auto& [group, shards] : holdings) {
    std::vector<std::pair<uint64_t, ShardId>> ranked;
    for (const ShardId shard : shards) {
      ranked.emplace_back(Affinity(shard, group), shard);
    }
    std::sort(ranked.begin(), ranked.end());
    const size_t target = group == GroupId(0) ? 0 : targets.at(group);
    for (size_t i = 0; i + target < ranked.size(); ++i) {
      homeless.push_back(ranked[i].second);
    }
  }
  std::sort(homeless.begin(), homeless.end());
  return homeless;
}

AssignmentPlan PlanBetween(const std::vector<GroupId>& before, std::vector<GroupId> after) {
  AssignmentPlan plan{.owners = std::move(after), .moves = {}};
  for (size_t i = 0; i < before.size(); ++i) {
    if (before[i] != plan.owners[i]) {
      plan.moves.push_back({ShardId(static_cast<uint32_t>(i)), before[i], plan.owners[i]});
    }
  }
  return plan;
}

}  // namespace

AssignmentPlan PlanLevel(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                         const GroupWeights& weights) {
  CHECK(!groups.empty());
  CHECK(groups.front() != GroupId(0));
  CHECK(std::is_sorted(groups.begin(), groups.end()));
  CHECK(std::adjacent_find(groups.begin(), groups.end()) == groups.end());

  const Holdings holdings = HoldingsOf(owners, groups);
  const auto targets = TargetsOf(holdings, owners.size(), groups, weights);
  std::map<GroupId, size_t> room;  // only groups below their targets
  for (const auto& [group, target] : targets) {
    if (holdings.at(group).size() < target) {
      room[group] = target - holdings.at(group).size();
    }
  }
  std::vector<GroupId> after = owners;
  for (const ShardId shard : ShardsToPlace(holdings, targets)) {
    CHECK(!room.empty());
    auto best = room.begin();
    for (auto it = room.begin(); it != room.end(); ++it) {
      if (Affinity(shard, it->first) > Affinity(shard, best->first)) {
        best = it;
      }
    }
    after[shard.value()] = best->first;
    if (--best->second == 0) {
      room.erase(best);
    }
  }
  CHECK(room.empty());
  return PlanBetween(owners, std::move(after));
}

AssignmentPlan PlanJoin(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                        GroupId joining, const GroupWeights& weights) {
  std::vector<GroupId> all = groups;
  const auto place = std::lower_bound(all.begin(), all.end(), joining);
  CHECK(place == all.end() || *place != joining) << "group " << joining << " is a member";
  all.insert(place, joining);
  return PlanLevel(owners, all, weights);
}

AssignmentPlan PlanLeave(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                         GroupId leaving, const GroupWeights& weights) {
  std::vector<GroupId> rest = groups;
  const auto place = std::lower_bound(rest.begin(), rest.end(), leaving);
  CHECK(place != rest.end() && *place == leaving) << "group " << leaving << " is no member";
  rest.erase(place);
  return PlanLevel(owners, rest, weights);
}

AssignmentPlan PlanMove(const std::vector<GroupId>& owners, ShardId shard, GroupId to) {
  CHECK_LT(shard.value(), owners.size());
  std::vector<GroupId> after = owners;
  after[shard.value()] = to;
  return PlanBetween(owners, std::move(after));
}

}  // namespace ballast::shardctl
