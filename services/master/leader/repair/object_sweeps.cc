// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/object_sweeps.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/error.h"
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
  mlog::Command command = CommandFor(shard.id());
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

constexpr size_t kSweepVisitsMax = 1024;
constexpr size_t kLostDeletionsMax = 256;  // in flight
constexpr absl::Duration kSweepPause = absl::Milliseconds(2);

constexpr size_t kCensusVisitsMax = 4096;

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

ExpendableLoop::ExpendableLoop(Leader& leader)
    : leader_(leader), sweep_(leader.executor(), [this] { Sweep(); }) {}

void ExpendableLoop::Tick() {
  const uint64_t lost = leader_.repair.queue().counts().expendable_lost;
  if (shard_.has_value() || leader_.repair.AwaitsDisks() ||
      !leader_.repair.WhyNotRebalance().empty()) {
    return;
  }
  // Chunks of deleted objects stay lost, and must not cause one sweep after another.
  if (std::exchange(swept_chunks_, lost) == lost || lost == 0) return;
  shard_ = ShardId(0);
  cursor_ = {};
  Sweep();
}

void ExpendableLoop::Sweep() {
  size_t visits_left = kSweepVisitsMax;
  while (visits_left > 0 && deleting_.size() < kLostDeletionsMax) {
    if (shard_->value() == leader_.machine().shard_count()) return shard_.reset();
    const Shard* const shard = leader_.machine().FindShard(*shard_);
    if (shard == nullptr || !shard->owned() || cursor_.table() != ShardCursor::Table::kObjects) {
      shard_ = shard_->Next();
      cursor_ = {};
      continue;
    }
    const auto visit = [&](const ObjectRecord& object) -> size_t {
      if (deleting_.size() >= kLostDeletionsMax) return ShardCursor::kUnfinished;
      DeleteIfLost(*shard, object);
      return 1 + object.chunk_count();
    };
    cursor_.Step(*shard, visits_left, visit, [](const DoomedEntry&) { return size_t{1}; })
        .IgnoreError();
  }
  sweep_.After(kSweepPause);
}

bool ExpendableLoop::IsLost(const Shard& shard, const ObjectRecord& object) const {
  Fleet& fleet = leader_.fleet;
  if (!fleet.directory().classes().expendable(object.storage_class()) ||
      leader_.conversions.policy().ClassFor(shard, object) != object.storage_class() ||
      !leader_.repair.WhyNotRebalance().empty()) {
    return false;
  }
  bool lost = false;
  ForEachInRuns(object.chunks(), 0, object.chunk_count(), [&](uint64_t, uint64_t sequence) {
    const std::optional<ChunkStatus> chunk =
        fleet.FindSettledChunk(ChunkHandle(shard.id(), FirstStored(shard.chunks(), sequence)));
    lost |= chunk.has_value() && chunk->present() == 0 && chunk->IsExpendable(fleet.Servers());
  });
  return lost;
}

bool ExpendableLoop::DeleteIfLost(const Shard& shard, const ObjectRecord& object) {
  if (!IsLost(shard, object)) return false;
  const std::pair entry(shard.id(), object.generation());
  if (!deleting_.insert(entry).second) return true;
  const uint64_t grace_ms = leader_.fleet.directory().settings().grace_ms();
  mlog::Command command = CommandFor(shard.id());
  command.set_wall_unix_ms(static_cast<uint64_t>(absl::ToUnixMillis(leader_.WallNow())));
  command.mutable_undo()->set_default_window_ms(grace_ms);
  mlog::Command::Delete& op = *command.mutable_delete_object();
  op.set_key(std::string(object.key()));
  op.set_if_generation_match(object.generation().value());
  op.set_grace_ms(grace_ms);
  op.set_lost(true);
  // The record is valid only until the next command is applied, which is in a later turn.
  leader_.proposer().Propose(
      std::move(command),
      life_.Guard([this, entry, of = object.storage_class(),
                   key = std::string(object.key())](const absl::StatusOr<mlog::Result>& result) {
        deleting_.erase(entry);
        if (!WasExecuted(result)) return;
        ++deleted_[ClassNumber(of)];
        LogWarning("master.expendable_object_lost", {{"key", key}});
      }));
  return true;
}

void CensusQueue::Count(const v1::CountCopiesRequest& request, Done done) {
  if (calls_ == kCallsMax) {
    done(MakeError(v1::REASON_OVERLOADED, "too many status requests are waiting"));
    return;
  }
  std::set<ServerIndex> failed;
  for (const std::string& id : request.failed_server_ids()) {
    if (const auto* const server = leader_.fleet.directory().FindById(id)) {
      failed.insert(ServerIndex(server->server_index()));
    }
  }
  if (jobs_.empty()) StepSoon();
  // The running census may have passed objects that changed before this call.
  if (jobs_.size() < 2 || jobs_.back().census.failed() != failed ||
      jobs_.back().census.summary() != request.summary()) {
    jobs_.push_back({CopyCensus(std::move(failed), request.summary()), {}});
  }
  jobs_.back().callers.push_back(std::move(done));
  ++calls_;
}

void CensusQueue::StepSoon() {
  leader_.executor().Post(life_.Guard([this] { Step(); }));
}

void CensusQueue::Step() {
  store::BlockingRead pending;
  if (jobs_.front().census.Step(leader_.machine(), leader_.fleet, kCensusVisitsMax,
                                leader_.conversions.policy(), &pending)) {
    if (!pending) return StepSoon();
    return RunBlockingRead(leader_.read_pool(), leader_.executor(), std::move(pending),
                           life_.Guard([this] { Step(); }));
  }
  Job job = std::move(jobs_.front());
  jobs_.pop_front();
  calls_ -= job.callers.size();
  if (!jobs_.empty()) StepSoon();
  using Counts = absl::StatusOr<v1::CountCopiesResponse>;
  const absl::Status& damage = job.census.damage();
  const Counts counts = damage.ok() ? Counts(job.census.result()) : Counts(damage);
  for (Done& done : job.callers) done(counts);
}

}  // namespace ballast::master
