// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/shard/shard_rebase.h"

namespace ballast::master {

// The machine's use of its database.

namespace {

constexpr size_t kSweepRecords = 256;
// Bounds the replay at a start, which the size of the log does not: a deletion is small, and one
// expiry removes hundreds of records. A checkpoint writes every chunk, so more chunks raise the bound.
constexpr uint64_t kReplayedChangesMax = 100'000;
constexpr uint64_t kSalvageRetryMs = 60'000;
constexpr uint64_t kSalvageRestFactor = 20;  // an attempt blocks all requests

// So many followers count as one changed record. With 256 shards, a start then replays the creation
// of less than 3,000 versioned buckets.
constexpr uint64_t kFollowersPerChange = 16;

// One line for each command or field added after level 13, such as {"Command.new_command", 15}.
// See "Adding a command or field" in docs/design/requests.md.
std::vector<GatedField> GatedFields() {
  return {
      {"BucketRules.encrypted", 14},
      {"BucketRules.fork", 14},
      {"Command.Commit.part_digests", 14},
      {"Snapshots.Snapshot.fork", 14},
      {"Snapshots.Snapshot.like_id", 14},
      {"Snapshots.Snapshot.unix_ms", 14},
      {"VersionOptions.copies_inherited", 14},
      {"VersionOptions.inherits", 14},
      {"VersionOptions.removes_whiteout", 14},
      {"BucketRules.storage_class", 14},
      {"Command.BeginUpload.storage_class", 14},
      {"Command.BeginWrite.storage_class", 14},
      {"Command.ConvertChunk.storage_class", 14},
      {"Command.Delete.lost", 14},
      {"Command.FollowDefaultReplicas.storage_class", 14},
      {"Command.UpdateMetadata.transition", 14},
  };
}

}  // namespace

void MasterMachine::UseTables(std::shared_ptr<store::TableDirectory> directory) {
  directory_ = std::move(directory);
}

const std::shared_ptr<ObjectDatabase>& MasterMachine::EnsureDatabase() {
  if (database_ == nullptr && opener_ && directory_ != nullptr) {
    auto opened = ObjectDatabase::Open(opener_, directory_, std::nullopt);
    CHECK_OK(opened.status());  // an empty one does not touch the disk
    database_ = *std::move(opened);
    database_->SetDamageHandler([this] { SalvageIfDamaged(); });
  }
  return database_;
}

absl::Status MasterMachine::RestoreDatabase(absl::string_view image) {
  if (!opener_ || directory_ == nullptr || !shards_.empty()) {
    return absl::DataLossError("a checkpoint can only be restored into a new database");
  }
  ASSIGN_OR_RETURN(database_, ObjectDatabase::Open(opener_, directory_, image));
  database_->SetDamageHandler([this] { SalvageIfDamaged(); });
  from_checkpoint_ = true;
  return absl::OkStatus();
}

bool MasterMachine::WantsCheckpoint() const {
  if (database_ == nullptr) return false;
  return converted_ || database_->WantsCheckpoint() ||
         database_->changes() + rule_changes_ >= std::max(kReplayedChangesMax, checkpoint_chunks_);
}

LostObjects MasterMachine::FindLostObjects() const {
  LostObjects lost;
  if (database_ == nullptr) return lost;
  LossSummary unnamed;
  for (const auto& [key, version_id] : database_->lost_values()) {
    if (unnamed.Add(PositionOfRecordKey(key)) || ++lost.count > LostObjects::kNamesMax) continue;
    const bool in_history = KindOf(ReadTableId(key.substr(1))) == TableKind::kVersions;
    const absl::string_view position = PositionOfRecordKey(key);
    const std::string name(in_history ? KeyOfVersionPosition(position) : position);
    lost.names.push_back(in_history || version_id != 0 ? VersionLabel(name, version_id) : name);
  }
  const std::vector<std::string> lines = unnamed.Describe();
  lost.count += unnamed.count();
  lost.names.insert(lost.names.begin(), lines.begin(), lines.end());
  lost.names.resize(std::min<size_t>(lost.names.size(), LostObjects::kNamesMax));
  return lost;
}

void MasterMachine::SuspectDamage() {
  if (database_ != nullptr) database_->store()->SuspectDamage();
}

bool MasterMachine::IsSalvaged() const {
  return database_ != nullptr && database_->salvages() > 0 && !database_->store()->IsDamaged();
}

uint64_t MasterMachine::recoveries() const {
  return database_ == nullptr ? 0 : database_->recoveries();
}

bool MasterMachine::HasRecoveredSince(uint64_t count) const {
  return database_ != nullptr && recoveries() != count && !database_->store()->IsDamaged();
}

void MasterMachine::SalvageIfDamaged() {
  if (!salvage_hooks_.unix_ms || database_ == nullptr || !database_->store()->IsDamaged() ||
      !database_->store()->IsSoleCopy() || absl::IsDataLoss(salvage_status_)) {
    return;
  }
  const uint64_t begin_ms = salvage_hooks_.unix_ms();
  if (begin_ms < next_salvage_unix_ms_) return;
  std::vector<ObjectDatabase::OwnedTable> tables;
  for (const auto& [id, slot] : shards_) slot->shard.ListTables(tables);
  salvage_status_ = database_->Salvage(tables, begin_ms);
  if (!salvage_status_.ok()) {
    const uint64_t took_ms = std::max(salvage_hooks_.unix_ms(), begin_ms) - begin_ms;
    next_salvage_unix_ms_ = begin_ms + kSalvageRetryMs + kSalvageRestFactor * took_ms;
  }
  salvage_hooks_.on_end(salvage_status_);
}

void MasterMachine::SettleSalvage() {
  while (database_ != nullptr && database_->salvages() != database_->settled_salvages()) {
    const std::set<TableId> incomplete = database_->Settle();
    const std::map<ShardId, EntryLosses> entries = database_->TakeEntryLosses();
    for (const auto& [id, slot] : shards_) {
      const bool lacks_history = incomplete.contains(slot->shard.auxiliary().records().id());
      if (!lacks_history && !entries.contains(id)) continue;
      slot->shard.ReconcileAuxiliary(salvage_hooks_.unix_ms(), StampOf(*slot).group_time_ms);
      if (entries.contains(id))
        slot->shard.ReconcileEntries(entries.at(id), salvage_hooks_.unix_ms());
      if (lacks_history) salvage_hooks_.on_history_lost(id);
    }
  }
}

store::BlockingRead MasterMachine::PlanSweep() {
  return database_ == nullptr ? nullptr : database_->PlanSweep(kSweepRecords);
}

void MasterMachine::LimitCache(bool limited) {
  if (database_ != nullptr) database_->store()->LimitCache(limited);
}

bool MasterMachine::Sweep() {
  if (database_ == nullptr) return false;
  SalvageIfDamaged();
  SettleSalvage();
  database_->TrimCache();
  database_->store()->Maintain();
  return database_->Sweep(kSweepRecords);
}

void MasterMachine::PlanPrefetch(absl::string_view key, uint64_t version_id,
                                 std::vector<Prefetch>& plan) const {
  const Shard* const shard = FindShard(ShardOf(key));
  if (database_ == nullptr || shard == nullptr) return;
  database_->TrimCache();
  const auto add = [&plan](Prefetch prefetch) {
    if (prefetch) plan.push_back(std::move(prefetch));
  };
  add(shard->objects().PlanPrefetch(key));
  if (version_id != 0) {
    add(shard->versions().records().PlanPrefetch(VersionPosition(key, Generation(version_id))));
  }
}

void MasterMachine::PlanPendingPrefetch(absl::string_view key, std::vector<Prefetch>& plan) const {
  const Shard* const shard = FindShard(ShardOf(key));
  if (shard == nullptr) return;
  const mlog::BucketRules* const own = shard->FindRules(BucketOfKey(key));
  if (own == nullptr) return;
  for (const auto& [number, state] : shard->stored_events().states()) {
    if (own->notifications().subscriptions().empty() || state.events() == 0) continue;
    const StoredEventQueue queue(shard->auxiliary(), state);
    if (queue.HoldsAllKeys()) continue;
    Prefetch prefetch = shard->auxiliary().records().PlanPrefetch(queue.RecordPosition(key));
    if (prefetch) plan.push_back(std::move(prefetch));
  }
  const mlog::BucketRules* const rules = ReplicationRulesOf(*shard, key);
  if (rules == nullptr) return;
  for (const mlog::ReplicationTargets::Target& target : rules->replication().targets()) {
    const PendingKeys pending(shard->auxiliary(), shard->targets().at(target.id()));
    Prefetch prefetch = shard->auxiliary().records().PlanPrefetch(pending.RecordPosition(key));
    if (prefetch) plan.push_back(std::move(prefetch));
  }
}

// Keeping one copy of the bucket rules for all shards.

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

const CommandSchema& LogSchema() {
  static const auto* const kSchema =
      new CommandSchema(*v1::master_log::Entry::descriptor(), GatedFields(),
                        {{"Command.ReplayCommands.Applied.command", "Command"}},
                        /*open_enums=*/{"QueuedEvent.type"});
  return *kSchema;
}

}  // namespace ballast::master
