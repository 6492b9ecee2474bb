// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "protos/shardctl_service.pb.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Finds the objects whose wanted replicas differ from what default_replicas means for them, going
// round the owned shards. A shard without such objects costs constant time. Concurrency: none.
class DefaultReplicasPlanner {
 public:
  // Examines about `visits_max` more objects and chunks of one shard. Returns a
  // FollowDefaultReplicas command, which may name no key, or nothing if no shard needs one.
  std::optional<mlog::Command> Plan(const MasterMachine& machine, const v1::Registry& registry,
                                    size_t visits_max);

 private:
  void NextTable(uint32_t shard_count);
  void NextShard(uint32_t shard_count);

  ShardId shard_;
  bool in_versions_ = false;
  std::string after_;
};

}  // namespace ballast::master
