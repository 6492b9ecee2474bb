// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/proposer.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "common/base/check.h"
#include "common/raft/level_rules.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/encryption_names.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kPause = absl::Milliseconds(1500);
// For how long after deleted entries were dropped their space may still return, and the least that is worth the wait.
constexpr absl::Duration kReclaimTime = absl::Seconds(15);
constexpr uint64_t kReclaimedBytesMin = 65536;
// Adding up the event queues visits every shard.
constexpr absl::Duration kEventStorageInterval = absl::Milliseconds(100);
// Room for the entry's own fields and each command's tag and length.
constexpr size_t kEntryOverheadBytes = 32;
constexpr size_t kCommandOverheadBytes = 8;

absl::Status NotServing() {
  return NotReadyError("the master is starting or stopping", absl::Milliseconds(100));
}

// A count that names no source was requested. In the log, no source means that none was recorded.
void CompleteReplicaSource(mlog::Command& command) {
  const auto complete = [](auto& op) {
    if (op.replica_source() == mlog::REPLICA_SOURCE_UNSPECIFIED) {
      op.set_replica_source(mlog::REPLICA_SOURCE_EXPLICIT);
    }
  };
  if (command.has_begin_write()) complete(*command.mutable_begin_write());
  if (command.has_begin_upload()) complete(*command.mutable_begin_upload());
  if (command.has_set_replication()) complete(*command.mutable_set_replication());
}

// Drops the fields that a command can do without.
void FitToLevel(FeatureLevel level, mlog::Command& command) {
  if (level < kLinksLevel && command.has_commit()) command.mutable_commit()->clear_part_digests();
  if (level < kClassesLevel && command.has_update_metadata()) {
    command.mutable_update_metadata()->clear_transition();
  }
  const auto omit_standard = [](auto& op) {
    if (op.storage_class() == 0) op.clear_storage_class();
  };
  if (command.has_begin_write()) omit_standard(*command.mutable_begin_write());
  if (command.has_begin_upload()) omit_standard(*command.mutable_begin_upload());
  if (command.seal_chunks().has_binding()) {
    omit_standard(*command.mutable_seal_chunks()->mutable_binding());
  }
  // The endpoints send the rule again once the group has its level.
  if (level < kEncryptedRuleLevel && command.has_set_group_rules()) {
    command.mutable_set_group_rules()->clear_encrypted();
  }
}

struct Gathering {
  ProposedResults results;
  size_t missing = 0;
  absl::AnyInvocable<void(ProposedResults)> done;
};

}  // namespace

void Proposer::Attach(ReplicatedLog* log) {
  log_ = log;
  if (log != nullptr) return;
  leading_ = false;
  for (Waiting& one : std::exchange(waiting_, {})) Refuse(std::move(one.done), NotServing());
}

void Proposer::OnRole(const ReplicatedLog::State& state) {
  const bool leads = state.role == ReplicatedLog::Role::kLeader;
  // Another member may have led between two terms of this one, with an earlier group time.
  if (leads && (!leading_ || state.term != term_)) {
    term_ = state.term;
    base_ms_ = machine_.group_time_ms();
    awake_since_ms_ = base_ms_;
    since_base_ = absl::ZeroDuration();
    last_look_ = clock_.SteadyNow();
  }
  leading_ = leads && log_ != nullptr;
}

uint64_t Proposer::NowMs() {
  if (!leading_) return machine_.group_time_ms();
  const SteadyTime now = clock_.SteadyNow();
  const absl::Duration step = now - std::exchange(last_look_, now);
  since_base_ += std::clamp(step, absl::ZeroDuration(), kStepMax);
  const uint64_t now_ms =
      std::max(machine_.group_time_ms(),
               base_ms_ + static_cast<uint64_t>(absl::ToInt64Milliseconds(since_base_)));
  if (step > kPause) awake_since_ms_ = now_ms;
  return now_ms;
}

void Proposer::Refuse(Done done, absl::Status status) {
  executor_.Post([done = std::move(done), status = std::move(status)]() mutable { done(status); });
}

absl::Status Proposer::DeferIfReclaiming(absl::Status refusal) {
  if (ReasonOf(refusal) != v1::REASON_METADATA_FULL) return refusal;
  const SteadyTime now = clock_.SteadyNow();
  if (machine_.SumDeletedRecordBytes() > kReclaimedBytesMin) reclaiming_since_ = now;
  if (!reclaiming_since_.has_value() || now - *reclaiming_since_ > kReclaimTime) return refusal;
  return RetryError(v1::REASON_OVERLOADED,
                    "deleted objects are being dropped to free space for the metadata", 500);
}

uint64_t Proposer::event_limit_bytes() const {
  const ReplicatedLog::Room room = log_ == nullptr ? ReplicatedLog::Room() : log_->room();
  // A log that has not measured its disk yet reports 0.
  const bool measured = room.free_bytes != 0 || !room.growth.ok();
  return EventLimitBytes(measured ? room.free_bytes : std::numeric_limits<uint64_t>::max());
}

void Proposer::SetEventStorage(mlog::Command& command) {
  if (!MayQueueEvents(command)) return;
  const SteadyTime now = clock_.SteadyNow();
  if (!event_storage_planned_.has_value() ||
      now - *event_storage_planned_ >= kEventStorageInterval) {
    event_storage_ = PlanEventStorage(machine_, event_limit_bytes());
    event_storage_planned_ = now;
  }
  *command.mutable_event_storage() = event_storage_;
}

void Proposer::Propose(mlog::Command command, Done done) {
  if (log_ == nullptr) {
    Refuse(std::move(done), NotServing());
    return;
  }
  if (Grows(command)) {
    if (absl::Status room = log_->room().growth; !room.ok()) {
      Refuse(std::move(done), DeferIfReclaiming(std::move(room)));
      return;
    }
  }
  if (command.has_undo() && ReasonOf(log_->room().growth) == v1::REASON_METADATA_FULL) {
    command.mutable_undo()->set_erases(true);
  }
  if (in_flight_ + waiting_.size() >= kCommandsInFlightMax) {
    Refuse(std::move(done),
           RetryError(v1::REASON_OVERLOADED, "too many commands wait for the log", 100));
    return;
  }
  CompleteReplicaSource(command);
  CompleteVersionOptions(command);
  // While a raise is pending the log has the client retry, so that the rule is recorded.
  FitToLevel(log_->state().feature_level_proposed, command);
  SetEventStorage(command);
  waiting_.push_back({std::move(command), std::move(done)});
  if (std::exchange(flush_posted_, true)) return;
  // Behind the turns that are queued already: their commands share the entry.
  executor_.Post([this] { Flush(); });
}

void Proposer::Flush() {
  flush_posted_ = false;
  mlog::Entry entry;
  std::vector<Done> callbacks;
  size_t bytes = kEntryOverheadBytes;
  for (Waiting& one : std::exchange(waiting_, {})) {
    const size_t command_bytes = one.command.ByteSizeLong() + kCommandOverheadBytes;
    if (!callbacks.empty() &&
        (bytes + command_bytes > kLogEntryBytesMax || callbacks.size() == kEntryCommandsMax)) {
      Send(std::exchange(entry, {}), std::exchange(callbacks, {}));
      bytes = kEntryOverheadBytes;
    }
    bytes += command_bytes;
    *entry.add_commands() = std::move(one.command);
    callbacks.push_back(std::move(one.done));
  }
  if (!callbacks.empty()) Send(std::move(entry), std::move(callbacks));
}

void Proposer::Send(mlog::Entry entry, std::vector<Done> callbacks) {
  if (log_ == nullptr) {
    for (Done& done : callbacks) Refuse(std::move(done), NotServing());
    return;
  }
  entry.set_stamp_ms(NowMs());
  std::string bytes = entry.SerializeAsString();
  if (callbacks.size() > 1 &&
      !CheckRequiredLevel(machine_.RequiredLevel(bytes), log_->state()).ok()) {
    // The log would refuse the whole entry. Sent separately, only the offending commands fail.
    for (size_t i = 0; i < callbacks.size(); ++i) {
      mlog::Entry single;
      single.add_commands()->Swap(entry.mutable_commands(static_cast<int>(i)));
      std::vector<Done> callback;
      callback.push_back(std::move(callbacks[i]));
      Send(std::move(single), std::move(callback));
    }
    return;
  }
  in_flight_ += callbacks.size();
  log_->Propose(std::move(bytes), [this, callbacks = std::move(callbacks)](
                                      absl::StatusOr<ReplicatedLog::Applied> applied) mutable {
    in_flight_ -= callbacks.size();
    if (!applied.ok()) {
      for (Done& done : callbacks) done(applied.status());
      return;
    }
    mlog::EntryResult results;
    CHECK(results.ParseFromString(applied->result));
    CHECK_EQ(static_cast<size_t>(results.results_size()), callbacks.size());
    for (size_t i = 0; i < callbacks.size(); ++i) {
      callbacks[i](std::move(*results.mutable_results(static_cast<int>(i))));
    }
  });
}

void ProposeAll(Proposer& proposer, std::vector<mlog::Command> commands,
                absl::AnyInvocable<void(ProposedResults)> done) {
  if (commands.empty()) {
    done({});
    return;
  }
  auto gathering = std::make_shared<Gathering>(
      ProposedResults(commands.size(), absl::UnknownError("no response yet")), commands.size(),
      std::move(done));
  for (size_t i = 0; i < commands.size(); ++i) {
    proposer.Propose(std::move(commands[i]), [gathering, i](absl::StatusOr<mlog::Result> result) {
      gathering->results[i] = std::move(result);
      if (--gathering->missing == 0) gathering->done(std::move(gathering->results));
    });
  }
}

}  // namespace ballast::master
