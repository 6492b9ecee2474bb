// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include "protos/shardctl_service.pb.h"
#include "services/master/maintenance/shard_cursor.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Finds the objects, also deleted ones that can be restored, whose wanted replicas differ from what default_replicas
// means for them, going round the owned shards. A shard without such objects costs constant time. Concurrency: none.
class DefaultReplicasPlanner {
 public:
  // Examines about `visits_max` more objects and chunks of one shard. Returns a
  // FollowDefaultReplicas command, which may name no key, or nothing if no shard needs one.
  std::optional<mlog::Command> Plan(const MasterMachine& machine, const v1::Registry& registry,
                                    size_t visits_max);

  // Constant time.
  bool HasWork(const Shard& shard, const v1::Registry& registry) const;
  // A table with damage in the database is left out after one scan, until this is called.
  void RetryDamaged() { damaged_.clear(); }

 private:
  using Table = ShardCursor::Table;

  bool HasWorkIn(const Shard& shard, Table table, const DefaultReplicas& setting) const;
  // Continues in `shard` until it has a command or is done.
  std::optional<mlog::Command> PlanShard(const Shard& shard, const v1::Registry& registry,
                                         size_t visits_max);

  ShardId shard_;
  ShardCursor cursor_;
  std::set<std::pair<ShardId, Table>> damaged_;
};

}  // namespace ballast::master
