// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/ids.h"
#include "protos/internal/shardctl_log.pb.h"

namespace ballast::shardctl {

// Decides which group owns which shard.
//
// An assignment is *level* when every shard has an owner among the groups and each has its part: with
// S shards, and w of all weights W, a group owns floor(S*w/W) or ceil(S*w/W). A *move* is a shard whose owner changes. Leveling needs at least
//   sum over groups g of max(0, old_g - target_g)
// moves (a group that leaves has target 0), and with the targets best for the old assignment no
// fewer will do. Example: 10 shards owned 7 + 3, a third group joins: targets 4, 3, 3, since the
// larger target goes where most shards are already; 3 moves, all out of the first group. With weights
// 1, 1 and 2 the targets are 3, 2, 5.
//
// Guarantees: the plan is level and has exactly that least number of moves; no shard moves
// between two groups that both stay below their targets; equal inputs give equal plans on every
// machine. Among equally cheap plans a stable hash of (shard, group) decides, ties go to the
// lower id.
//
// Concurrency: none needed; pure functions. Failure: never; preconditions are CHECKed.

struct ShardMove {
  ShardId shard;
  GroupId from;  // 0: had no owner
  GroupId to;
  friend bool operator==(const ShardMove&, const ShardMove&) = default;
};

// Of groups that are not there it is 1.
using GroupWeights = std::map<GroupId, uint32_t>;

struct AssignmentPlan {
  std::vector<GroupId> owners;   // index = shard, after the plan
  std::vector<ShardMove> moves;  // by shard
};

// Levels `owners` (index = shard; 0 or a number outside `groups` = must move) over `groups`.
// Requires: `groups` is not empty, sorted, unique, without 0.
AssignmentPlan PlanLevel(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                         const GroupWeights& weights = {});

// `joining` takes its part. Requires: not in `groups`, not 0; `groups` may be empty.
AssignmentPlan PlanJoin(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                        GroupId joining, const GroupWeights& weights = {});

// The shards of `leaving` go to the others. Requires: in `groups`, and not the only one.
AssignmentPlan PlanLeave(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                         GroupId leaving, const GroupWeights& weights = {});

// One shard to one group and nothing else: an operator's wish, not level in general; the next
// Join or Leave levels again. No move if `to` owns it already. Requires: `shard` < owners.size().
AssignmentPlan PlanMove(const std::vector<GroupId>& owners, ShardId shard, GroupId to);

// Every configuration, and the shards that have not arrived yet where the last ones put them; a
// part of ConfigMachine.
//
// Invariants
//  * configurations are numbered 1, 2, 3, ... without gaps and never change;
//  * each has `shard_count` owners, and each of them is one of its groups;
//  * a shard on its way belongs to the group that it goes to and is not moved again before
//    FinishMigrations, but for a Cancel; the group that it comes from is in the current configuration;
//  * a group that leaves has no shards, and at least one is on its way from it.
//
// What commands do, all of them idempotent by content:
//  * Join: the first group gets every shard, a further one its part by the planner. Of a member
//    with other addresses: the same owners. A group that is leaving joins again; when a shard on
//    its way is against that, its new addresses are taken all the same, since nobody could fetch
//    from the old.
//  * Leave: the others get the group's shards. The configuration without it is made as soon as
//    nothing comes from it any more: at once, or by the FinishMigrations that ends the last one.
//  * Move: one shard.
//  * SetWeight: shares all shards out anew, as does a Join of a member with another weight.
//  * Cancel: a shard on its way is the former owner's, and on its way back to that one: whether it had
//    arrived is for the two groups to find out. That is not cancelled again, and a former owner that
//    was leaving is a member again.
//  * FinishMigrations: forgets shards on their way to this group; passes over whatever else is
//    named.
//
// Concurrency: none. Failure: as shardctl_service.proto says; SHARDS_MOVING if a shard would move
// that is on its way. A failed change changes nothing, but for the addresses above.
class ConfigTable {
 public:
  // Configurations must fit into a message.
  static constexpr size_t kGroupsMax = 1024;

  using Command = v1::shardctl_log::Command;
  using Migration = v1::shardctl_log::Migration;

  explicit ConfigTable(uint32_t shard_count) : shard_count_(shard_count) {}

  absl::Status Apply(const Command::Join& join);
  absl::Status Apply(const Command::Leave& leave);
  absl::Status Apply(const Command::Move& move);
  absl::Status Apply(const Command::SetWeight& set);
  absl::Status Apply(const Command::Cancel& cancel);
  absl::Status Apply(const Command::FinishMigrations& finish);

  // 0 before the first Join.
  ConfigVersion current_version() const { return ConfigVersion(configs_.size()); }
  // Null unless 1 <= version <= current_version(). Valid until the next change.
  const ShardConfig* Find(ConfigVersion version) const;
  const std::map<ShardId, Migration>& migrations() const { return migrations_; }
  const std::set<GroupId>& leaving() const { return leaving_; }

  void Save(v1::shardctl_log::Image* image) const;
  // DATA_LOSS: the image breaks an invariant; the table is empty then.
  absl::Status Restore(const v1::shardctl_log::Image& image);
  void Clear();

 private:
  // The groups among which shards are shared out.
  std::vector<GroupId> StayingGroups() const;
  const GroupMembers* FindMember(GroupId group) const;
  absl::Status CheckExpected(bool has_expected, uint64_t expected) const;
  absl::Status CheckShard(uint32_t shard) const;
  absl::Status CheckArrived(const AssignmentPlan& plan) const;
  // The configuration that gave the shard to its owner. Requires: there is a configuration.
  const ShardConfig& OwnedSince(ShardId shard) const;
  // Groups that leave and from which nothing comes any more.
  std::set<GroupId> EmptiedGroups() const;
  // Makes `next` the current configuration, without emptied groups. What differs in its owners is
  // on its way from now on; `cancelled` of that is on its way back.
  void Add(ShardConfig next, std::vector<ShardId> cancelled = {});
  absl::Status RestoreAll(const v1::shardctl_log::Image& image);

  uint32_t shard_count_;
  std::vector<ShardConfig> configs_;  // configs_[i] is number i + 1
  std::map<ShardId, Migration> migrations_;
  std::set<GroupId> leaving_;
};

}  // namespace ballast::shardctl
