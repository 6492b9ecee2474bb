// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <utility>
#include <vector>

#include "services/master/metadata/master_machine.h"

// Keeping one copy of the bucket rules for all shards (docs/internals/decisions/0052-shared-rules.md).

namespace ballast::master {
namespace {

// So many followers count as one changed record. With 256 shards, a start then replays the creation
// of less than 3,000 versioned buckets.
constexpr uint64_t kFollowersPerChange = 16;

}  // namespace

std::vector<RuleTable*> MasterMachine::SharingTables() {
  std::vector<RuleTable*> tables;
  for (const auto& [id, slot] : shards_) {
    if (slot->shard.rules().shares()) tables.push_back(&slot->shard.mutable_rules());
  }
  return tables;
}

void MasterMachine::AttachRules(Shard& shard) {
  if (shard.rules().shares() || shard.rules().size() == 0) return;
  if (!restoring_rules_ && SharingTables().empty()) rules_->CopyFrom(shard.rules());
  rules_->Attach(shard.mutable_rules(), unfolded_);
}

void MasterMachine::FoldRules() {
  if (unfolded_.empty()) return;
  for (const auto& [id, slot] : shards_) AttachRules(slot->shard);
  const std::vector<RuleTable*> tables = SharingTables();
  for (const std::string& bucket : std::exchange(unfolded_, {})) rules_->Fold(bucket, tables);
}

// The outcome is that of the command in each served shard. Of the shards in which it must be the same,
// only the first executes it.
mlog::Result MasterMachine::SetGroupRules(mlog::Command command, RaftIndex index) {
  const std::string& bucket = command.set_group_rules().bucket();
  const bool is_first = !std::exchange(shares_rules_, true);
  skipped_ |= index <= group_floor_.applied;
  if (bucket.empty()) {
    converted_ |= is_first && database_ != nullptr;
    return {};
  }
  const bool is_plain =
      !HasShardState(&command.set_group_rules()) && !HasShardState(rules_->Find(bucket));
  const Shard* model = nullptr;
  std::vector<RuleTable*> followers;
  std::vector<RuleTable*> others;
  mlog::Result result;
  mlog::Result refusal;
  for (const auto& [id, slot] : shards_) {
    Shard& shard = slot->shard;
    skipped_ |= index <= slot->floor.applied;
    if (shard.serving() && index > slot->floor.applied) {
      command.set_shard(id.value());
      result.add_shards(id.value());
      const bool is_typical = is_plain && shard.FollowsSharedRules(command);
      if (is_typical && model != nullptr) {
        followers.push_back(&shard.mutable_rules());
        if (tap_) tap_(id, StampOf(*slot).group_time_ms, command);
        continue;
      }
      if (is_typical) model = &shard;
      mlog::Result own = ApplyToShard(command, index);
      if (refusal.code() == 0) refusal = std::move(own);
      if (!shard.rules().shares()) unfolded_.insert(bucket);  // FoldRules attaches it
    }
    if (shard.rules().shares()) others.push_back(&shard.mutable_rules());
  }
  if (model != nullptr) rules_->Replace(bucket, model->FindRules(bucket), followers, others);
  if (followers.size() <= others.size()) unfolded_.insert(bucket);
  rule_changes_ += others.size() + followers.size() / kFollowersPerChange;
  if (refusal.code() != 0) return refusal;
  return result;
}

}  // namespace ballast::master
