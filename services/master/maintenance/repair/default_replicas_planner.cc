// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/default_replicas_planner.h"

#include <algorithm>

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
    Begin(Table::kObjects);
  }
  return std::nullopt;
}

std::optional<mlog::Command> DefaultReplicasPlanner::PlanShard(const Shard& shard,
                                                               const v1::Registry& registry,
                                                               size_t visits_max) {
  const DefaultReplicas setting =
      shard.DefaultOf(registry.settings().default_replicas(), registry.version());
  const auto next = [this] { Begin(static_cast<Table>(static_cast<int>(table_) + 1)); };
  for (; table_ != Table::kDone; next()) {
    if (!HasWorkIn(shard, table_, setting)) continue;
    const ObjectTable& table =
        table_ == Table::kVersions ? shard.versions().records() : shard.objects();
    mlog::Command command;
    command.set_shard(shard_.value());
    mlog::Command::FollowDefaultReplicas& op = *command.mutable_follow_default_replicas();
    op.set_default_replicas(setting.count);
    op.set_registry_version(registry.version());
    const bool stopped = table_ == Table::kDeleted
                             ? ScanDeleted(shard.doomed(), setting, visits_max, op)
                             : Scan(table, setting, visits_max, op);
    if (!stopped) next();
    return command;
  }
  return std::nullopt;
}

bool DefaultReplicasPlanner::Scan(const ObjectTable& table, const DefaultReplicas& setting,
                                  size_t visits_max, mlog::Command::FollowDefaultReplicas& op) {
  auto& names = table_ == Table::kVersions ? *op.mutable_versions() : *op.mutable_keys();
  size_t visits = 0;
  bool stopped = false;
  const auto visit = [&](const ObjectRecord& object) {
    if (setting.For(object.replica_source(), object.wanted_replicas()) !=
        object.wanted_replicas()) {
      names.Add(std::string(object.position()));
      visits += object.chunk_count();
    }
    stopped = ++visits >= visits_max || names.size() == static_cast<int>(kFollowKeysMax);
    if (stopped) after_ = std::string(object.position());
    return !stopped;
  };
  // What is behind damage keeps its number of replicas.
  if (!table.TryScan("", std::string(after_), visit).ok()) damaged_.emplace(shard_, table_);
  return stopped;
}

bool DefaultReplicasPlanner::ScanDeleted(const DoomedList& doomed, const DefaultReplicas& setting,
                                         size_t visits_max,
                                         mlog::Command::FollowDefaultReplicas& op) {
  size_t visits_left = std::min(visits_max, kFollowKeysMax);
  return doomed.WalkRestorable(next_deleted_, visits_left, [&](const DoomedEntry& entry) -> size_t {
    if (setting.For(entry.replica_source, entry.wanted_replicas) == entry.wanted_replicas) return 0;
    op.add_deleted(entry.generation.value());
    return CountOf(entry.chunks);
  });
}

void DefaultReplicasPlanner::Begin(Table table) {
  table_ = table;
  after_.clear();
  next_deleted_ = {};
}

}  // namespace ballast::master
