// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/default_replicas_planner.h"

#include <algorithm>
#include <string>

namespace ballast::master {

bool DefaultReplicasPlanner::HasWork(const Shard& shard, const v1::Registry& registry) const {
  const DefaultReplicas setting =
      shard.DefaultOf(registry.settings().default_replicas(), registry.version());
  return HasWorkIn(shard, Table::kObjects, setting) ||
         HasWorkIn(shard, Table::kVersions, setting) || HasWorkIn(shard, Table::kDeleted, setting);
}

bool DefaultReplicasPlanner::HasWorkIn(const Shard& shard, Table table,
                                       const DefaultReplicas& setting) const {
  if (table == Table::kDeleted) return shard.doomed().IsChangedBy(setting);
  const ObjectTable& records =
      table == Table::kVersions ? shard.versions().records() : shard.objects();
  return records.CountChangedBy(setting) > 0 && !damaged_.contains({shard.id(), table});
}

std::optional<mlog::Command> DefaultReplicasPlanner::Plan(const MasterMachine& machine,
                                                          const v1::Registry& registry,
                                                          size_t visits_max) {
  const uint32_t shard_count = machine.shard_count();
  for (uint32_t seen = 0; seen <= shard_count; ++seen) {
    if (const Shard* const shard = machine.FindShard(shard_); shard != nullptr && shard->owned()) {
      if (auto command = PlanShard(*shard, registry, visits_max)) return command;
    }
    shard_ = ShardId((shard_.value() + 1) % shard_count);
    cursor_ = {};
  }
  return std::nullopt;
}

std::optional<mlog::Command> DefaultReplicasPlanner::PlanShard(const Shard& shard,
                                                               const v1::Registry& registry,
                                                               size_t visits_max) {
  const DefaultReplicas setting =
      shard.DefaultOf(registry.settings().default_replicas(), registry.version());
  while (!cursor_.done() && !HasWorkIn(shard, cursor_.table(), setting)) cursor_.SkipTable();
  if (cursor_.done()) return std::nullopt;
  const Table table = cursor_.table();
  mlog::Command command = CommandFor(shard_);
  mlog::Command::FollowDefaultReplicas& op = *command.mutable_follow_default_replicas();
  op.set_default_replicas(setting.count);
  op.set_registry_version(registry.version());
  auto& names = table == Table::kVersions ? *op.mutable_versions() : *op.mutable_keys();
  const auto changes = [&](ReplicaSource source, uint32_t wanted) {
    return setting.For(source, wanted) != wanted;
  };
  const auto visit_object = [&](const ObjectRecord& object) -> size_t {
    if (names.size() == static_cast<int>(kFollowKeysMax)) return ShardCursor::kUnfinished;
    if (!changes(object.replica_source(), object.wanted_replicas())) return 1;
    names.Add(std::string(object.position()));
    return 1 + object.chunk_count();
  };
  const auto visit_deleted = [&](const DoomedEntry& entry) -> size_t {
    if (!entry.restorable() || !changes(entry.replica_source, entry.wanted_replicas)) return 1;
    op.add_deleted(entry.generation.value());
    return CountOf(entry.chunks);
  };
  size_t visits_left = table == Table::kDeleted ? std::min(visits_max, kFollowKeysMax) : visits_max;
  // What is behind damage keeps its number of replicas.
  if (!cursor_.Step(shard, visits_left, visit_object, visit_deleted).ok()) {
    damaged_.emplace(shard_, table);
  }
  return command;
}

}  // namespace ballast::master
