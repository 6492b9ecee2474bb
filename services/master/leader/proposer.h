// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/raft/replicated_log.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// The failure of the log, or else the command's own.
inline absl::Status StatusOfProposal(const absl::StatusOr<mlog::Result>& result) {
  return result.ok() ? ToStatus(*result) : result.status();
}

inline bool WasExecuted(const absl::StatusOr<mlog::Result>& result) {
  return result.ok() && result->code() == 0;
}

// OK if all were applied, whatever their results.
inline absl::Status FirstLogFailure(absl::Span<const absl::StatusOr<mlog::Result>> results) {
  absl::Status status;
  for (const absl::StatusOr<mlog::Result>& result : results) status.Update(result.status());
  return status;
}

// Turns commands into log entries. Commands proposed in one turn of the executor, and in the turns
// already queued behind it, share an entry; every entry is stamped with group time.
//
// Group time is the largest stamp applied when this node became leader, plus its steady clock's
// time since. A step of more than 10 s between two looks at the clock counts as 10 s: a leader that
// stood still does not hold others to deadlines they could not meet. So somebody must ask NowMs
// every second (ExpiryLoop does).
//
// Concurrency: everything on `executor`; callbacks run there, never inside the call.
// Ownership: executor, clock, machine and log outlive it, but for the executor's queued tasks,
// which must not run after its end. Callbacks that have not run then are destroyed unrun.
class Proposer {
 public:
  // The command's outcome once applied; or
  //   UNAVAILABLE / NOT_LEADER, NOT_READY, RESOURCE_EXHAUSTED / OVERLOADED, METADATA_FULL (of what
  //   Grows), INVALID_ARGUMENT (too long): certainly not executed
  //   UNAVAILABLE / OUTCOME_UNKNOWN: perhaps executed
  using Done = absl::AnyInvocable<void(absl::StatusOr<mlog::Result>)>;

  // Group time counts no more than this of a pause of the leader.
  static constexpr absl::Duration kStepMax = absl::Seconds(10);

  Proposer(Executor& executor, Clock& clock, const MasterMachine& machine)
      : executor_(executor), clock_(clock), machine_(machine) {}

  // `log` drives the machine. Null: no longer; what waits is answered NOT_READY.
  void Attach(ReplicatedLog* log);
  ReplicatedLog* log() const { return log_; }
  // The group's feature level: the log refuses commands that require a higher one.
  FeatureLevel feature_level() const { return log_ == nullptr ? 0 : log_->state().feature_level; }

  // To be called from the log's role observer.
  void OnRole(const ReplicatedLog::State& state);
  // True while this node leads and has applied everything of earlier terms.
  bool leading() const { return leading_; }

  // Group time for a decision now. Never goes back while this node leads.
  uint64_t NowMs();

  // Gives all further entries a later stamp than any so far.
  void SkipMillisecond() { ++base_ms_; }

  // Group time for which this leader has been awake: since it began to lead, or since it last stood
  // still for more than 1.5 s (nobody asked NowMs). Before, it may not have heard whoever spoke.
  uint64_t AwakeMs() {
    const uint64_t now_ms = NowMs();  // first: it may notice that time stood still
    return now_ms - awake_since_ms_;
  }

  // How much each target of events may have queued.
  uint64_t event_limit_bytes() const;

  void Propose(mlog::Command command, Done done);

 private:
  struct Waiting {
    mlog::Command command;
    Done done;
  };
  void Flush();
  void Send(mlog::Entry entry, std::vector<Done> callbacks);
  void Refuse(Done done, absl::Status status);
  // Turns METADATA_FULL into a retry while dropping deleted entries may make room.
  absl::Status DeferIfReclaiming(absl::Status refusal);
  // Tells a change where its events go.
  void SetEventStorage(mlog::Command& command);

  Executor& executor_;
  Clock& clock_;
  const MasterMachine& machine_;

  ReplicatedLog* log_ = nullptr;
  bool leading_ = false;
  RaftTerm term_;
  uint64_t base_ms_ = 0;  // group time when this term began here
  absl::Duration since_base_ = absl::ZeroDuration();
  SteadyTime last_look_;
  uint64_t awake_since_ms_ = 0;
  std::vector<Waiting> waiting_;
  bool flush_posted_ = false;
  size_t in_flight_ = 0;
  std::optional<SteadyTime> reclaiming_since_;
  mlog::EventStorage event_storage_;
  std::optional<SteadyTime> event_storage_planned_;
};

// What became of each of several commands, in order: its result once applied, or why the log did
// not execute it, or cannot say (Proposer::Done).
using ProposedResults = std::vector<absl::StatusOr<mlog::Result>>;

// Proposes commands in one turn, so that they share an entry where they fit, and calls back once.
// On the executor.
void ProposeAll(Proposer& proposer, std::vector<mlog::Command> commands,
                absl::AnyInvocable<void(ProposedResults)> done);

}  // namespace ballast::master
