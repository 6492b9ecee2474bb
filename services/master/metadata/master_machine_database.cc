// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/pending_keys.h"

// The machine's use of its database.

namespace ballast::master {
namespace {

constexpr size_t kSweepRecords = 256;

}  // namespace

void MasterMachine::UseTables(std::shared_ptr<store::TableDirectory> directory) {
  directory_ = std::move(directory);
}

const std::shared_ptr<ObjectDatabase>& MasterMachine::EnsureDatabase() {
  if (database_ == nullptr && opener_ && directory_ != nullptr) {
    auto opened = ObjectDatabase::Open(opener_, directory_, std::nullopt);
    CHECK_OK(opened.status());  // an empty one does not touch the disk
    database_ = *std::move(opened);
  }
  return database_;
}

absl::Status MasterMachine::RestoreDatabase(absl::string_view image) {
  if (!opener_ || directory_ == nullptr || !shards_.empty()) {
    return absl::DataLossError("a checkpoint can only be restored into a new database");
  }
  ASSIGN_OR_RETURN(database_, ObjectDatabase::Open(opener_, directory_, image));
  from_checkpoint_ = true;
  return absl::OkStatus();
}

bool MasterMachine::WantsCheckpoint() const {
  return converted_ || (database_ != nullptr && database_->store()->WantsCheckpoint());
}

bool MasterMachine::Sweep() {
  if (database_ == nullptr) return false;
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
  const mlog::BucketRules* const rules =
      shard == nullptr || shard->targets().empty() ? nullptr : shard->FindRules(BucketOfKey(key));
  if (rules == nullptr) return;
  for (const mlog::ReplicationTargets::Target& target : rules->replication().targets()) {
    const PendingKeys pending(shard->auxiliary(), shard->targets().at(target.id()));
    Prefetch prefetch = shard->auxiliary().records().PlanPrefetch(pending.RecordPosition(key));
    if (prefetch) plan.push_back(std::move(prefetch));
  }
}

}  // namespace ballast::master
