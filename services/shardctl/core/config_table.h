// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "common/types/ids.h"
#include "common/types/shard_config.h"
#include "protos/shardctl_log.pb.h"
#include "services/shardctl/core/assignment.h"

namespace ballast::shardctl {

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
