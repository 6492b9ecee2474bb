// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/default_replicas_loop.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "services/master/leader/leader.h"
#include "services/master/metadata/objects/draft_table.h"

namespace ballast::master {
namespace {

constexpr size_t kFollowVisitsMax = 4096;
constexpr absl::Duration kDamageRetryInterval = absl::Minutes(1);

ReplicaRule ConfiguredReplicaRule(const ProtectionPolicy& policy, const Draft& draft) {
  const std::optional<uint32_t> own = policy.OwnReplicas(draft.key, draft.storage_class);
  return {own.has_value() ? mlog::REPLICA_SOURCE_BUCKET : mlog::REPLICA_SOURCE_DEFAULT,
          own.value_or(policy.default_replicas())};
}

// A command for some of the shard's outdated writes and uploads, which all get the same rule.
std::optional<mlog::Command> PlanDraftReplicas(const Shard& shard, const v1::Registry& registry,
                                               const ProtectionPolicy& policy) {
  mlog::Command command;
  command.set_shard(shard.id().value());
  mlog::Command::FollowDefaultReplicas& op = *command.mutable_follow_default_replicas();
  op.set_registry_version(registry.version());
  ReplicaRule chosen;
  size_t visits = 0;
  shard.drafts().ForEach([&](const Draft& draft) {
    if (draft.is_part() || visits >= kFollowVisitsMax ||
        op.versions_size() == static_cast<int>(kFollowKeysMax)) {
      return;
    }
    const ReplicaRule rule = ConfiguredReplicaRule(policy, draft);
    if (visits > 0 && rule != chosen) return;
    const ReplicaRule now = draft.rule();
    const DefaultReplicas setting = shard.DefaultOf(rule.wanted, registry.version());
    if (RebindDraft(shard.drafts(), draft, setting, rule.source) == now) return;
    chosen = rule;
    op.add_versions(absl::StrCat(draft.key, kDraftsPositionSuffix));
    visits += 1 + draft.sealed_count() + draft.part_chunks();
  });
  if (visits == 0) return std::nullopt;
  op.set_default_replicas(chosen.wanted);
  op.set_new_source(chosen.source);
  return command;
}

}  // namespace

void DefaultReplicasLoop::Tick() {
  const ServerDirectory& directory = leader_.fleet.directory();
  if (busy_ || !directory.known() || directory.recalled()) return;
  std::optional<mlog::Command> command =
      planner_.Plan(leader_.machine(), directory.registry(), kFollowVisitsMax);
  const bool retry_due = leader_.Now() >= retry_damaged_at_;
  // No counter shows outdated drafts, so they are examined only after a change and with each retry.
  if (changed_ > 0 || retry_due) {
    leader_.machine().ForEachShard([&](const Shard& shard) {
      if (!command.has_value() && shard.owned())
        command = PlanDraftReplicas(shard, directory.registry(), leader_.conversions.policy());
    });
  }
  if (!command.has_value()) {
    if (retry_due) {
      retry_damaged_at_ = leader_.Now() + kDamageRetryInterval;
      planner_.RetryDamaged();
    }
    if (changed_ > 0) {
      LogWarning("master.default_replicas_applied",
                 {{"objects", std::exchange(changed_, 0)},
                  {"replicas", directory.settings().default_replicas()}});
    }
    return;
  }
  busy_ = true;
  const mlog::Command::FollowDefaultReplicas& op = command->follow_default_replicas();
  const int keys = op.keys_size() + op.versions_size() + op.deleted_size();
  if (keys == 0) {
    leader_.executor().Post(life_.Guard([this] {
      busy_ = false;
      Tick();
    }));
    return;
  }
  leader_.proposer().Propose(*std::move(command),
                             life_.Guard([this, keys](const absl::StatusOr<mlog::Result>& result) {
                               busy_ = false;
                               if (!WasExecuted(result)) return;  // retried on a later tick
                               changed_ += keys;
                               Tick();
                             }));
}

}  // namespace ballast::master
