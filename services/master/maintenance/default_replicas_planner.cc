// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/default_replicas_planner.h"

namespace ballast::master {

std::optional<mlog::Command> DefaultReplicasPlanner::Plan(const MasterMachine& machine,
                                                          const v1::Registry& registry,
                                                          size_t visits_max) {
  const uint32_t shard_count = machine.shard_count();
  for (uint32_t seen = 0; seen <= shard_count; ++seen, NextShard(shard_count)) {
    const Shard* const shard = machine.FindShard(shard_);
    if (shard == nullptr || !shard->owned()) continue;
    const DefaultReplicas setting =
        shard->DefaultOf(registry.settings().default_replicas(), registry.version());
    // The versions of a shard have their turn after its objects.
    if (!in_versions_ && shard->objects().CountChangedBy(setting) == 0) NextTable(shard_count);
    const ObjectTable& table = in_versions_ ? shard->versions().records() : shard->objects();
    if (table.CountChangedBy(setting) == 0) continue;

    mlog::Command command;
    command.set_shard(shard_.value());
    mlog::Command::FollowDefaultReplicas& op = *command.mutable_follow_default_replicas();
    op.set_default_replicas(setting.count);
    op.set_registry_version(registry.version());
    size_t visits = 0;
    bool stopped = false;
    const auto visit = [&](const ObjectRecord& object) {
      if (setting.For(object.replica_source(), object.wanted_replicas()) !=
          object.wanted_replicas()) {
        *(in_versions_ ? op.add_versions() : op.add_keys()) = std::string(object.position());
        visits += object.chunk_count();
      }
      stopped = ++visits >= visits_max ||
                op.keys_size() + op.versions_size() == static_cast<int>(kFollowKeysMax);
      if (stopped) after_ = std::string(object.position());
      return !stopped;
    };
    // What is behind damage keeps its number of replicas.
    table.TryScan("", std::string(after_), visit).IgnoreError();
    if (!stopped) NextTable(shard_count);
    return command;
  }
  return std::nullopt;
}

void DefaultReplicasPlanner::NextTable(uint32_t shard_count) {
  if (in_versions_) return NextShard(shard_count);
  in_versions_ = true;
  after_.clear();
}

void DefaultReplicasPlanner::NextShard(uint32_t shard_count) {
  in_versions_ = false;
  shard_ = ShardId((shard_.value() + 1) % shard_count);
  after_.clear();
}

}  // namespace ballast::master
