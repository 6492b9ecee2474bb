// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "common/env/executor.h"
#include "common/raft/replicated_log.h"
#include "common/raft/state_machine.h"

namespace ballast::testing {

// A ReplicatedLog of one in memory, always leader unless told otherwise: for tests of what stands
// on a log. Nothing is durable. Concurrency and callbacks as ReplicatedLog says.
class LocalLog final : public ReplicatedLog {
 public:
  LocalLog(Executor& owner, StateMachine& machine) : owner_(owner), machine_(machine) {
    state_.role = Role::kLeader;
    state_.term = RaftTerm(1);
    state_.leader = NodeId(1);
    SetFeatureLevel(kFeatureLevelSupported);
  }

  void Propose(std::string command, ProposeCallback done) override;
  void ReadBarrier(ReadCallback done) override;
  State state() const override { return state_; }
  Room room() const override { return room_; }
  void SetRoleObserver(RoleObserver observer) override;
  void TakeSnapshot(absl::AnyInvocable<void(absl::Status)> done) override;

  // Becomes follower (of `leader`, if not 0) or leader of a new term. On the executor.
  void SetRole(Role role, NodeId leader = NodeId(0));

  void SetFeatureLevel(FeatureLevel level) {
    state_.feature_level = state_.feature_level_proposed = level;
  }

  // Calls of ReadBarrier so far.
  int barriers() const { return barriers_; }

  void SetRoom(Room room) { room_ = std::move(room); }

  // All proposals are refused with this; OK: no longer.
  void RefuseProposals(absl::Status refusal) { refusal_ = std::move(refusal); }

  // The next proposal is refused (`applied` false) or applied, and answered OUTCOME_UNKNOWN.
  void LoseNextReply(bool applied) {
    lose_reply_ = true;
    apply_lost_ = applied;
  }

  // Runs right after the next proposal was answered; the log may change its role there.
  void AfterNextProposal(Task task) { after_proposal_ = std::move(task); }

 private:
  Executor& owner_;
  StateMachine& machine_;
  State state_;
  Room room_;
  RoleObserver observer_;
  absl::Status refusal_;
  Task after_proposal_;
  int barriers_ = 0;
  bool lose_reply_ = false;
  bool apply_lost_ = false;
};

}  // namespace ballast::testing
