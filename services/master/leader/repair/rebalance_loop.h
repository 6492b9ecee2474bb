// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "services/master/maintenance/balance/rebalance_episode.h"
#include "services/master/maintenance/repair/repair_queue.h"

namespace ballast::master {

class Leader;

// Keeps the servers evenly filled, in the background: begins an episode when a server is beyond the
// threshold (and rebalance_auto is on, or an operator says so), plans it in slices, offers its moves
// within the budget, and plans again until all are within the settling distance or nothing more can
// be done. What a server holds above its capacity goes whatever rebalance_auto says, and at once: an
// episode under way makes room for one that knows of it.
//
// Nothing begins while shards are not settled or many servers are silent together; repair has a
// budget of its own and is not waited for. Concurrency: everything on the executor.
class RebalanceLoop {
 public:
  // `visits_max`: chunks looked at in one turn of planning.
  explicit RebalanceLoop(Leader& leader, size_t visits_max = 4096);

  // A tick of the leader.
  void Tick();

  // By an operator: also within the threshold.
  void Start();
  void Stop();

  // Whether chunks may be gathered into copysets, which takes the same budget.
  bool AllowsGathering() const { return IsWanted() && !IsRunning() && !gathering_stopped_; }
  bool MayGather(ChunkHandle handle) const;
  // Apart from repair's failures, so that they neither delay a repair nor are reported as one.
  FailingChunks& failing_gathers() { return failing_gathers_; }

  // Makes a plan and does not carry it out. `done` runs on the executor, once, unless the term
  // ends. False: too many plans are being made.
  using PlanDone = absl::AnyInvocable<void(const RebalanceEpisode& plan)>;
  bool Plan(PlanDone done);

  // --- for MaintenanceReport ---
  // None before the first one of this term.
  const std::optional<RebalanceEpisode>& episode() const { return episode_; }
  // What the servers as they are now call for.
  BalanceGoal GoalNow(bool only_overfull = false);
  // What holds it up, or how the last episode ended; may be empty.
  std::string note() const;
  const FailingChunks& failing() const { return failing_; }

 private:
  struct DryRun {
    RebalanceEpisode episode;
    PlanDone done;
  };

  RebalanceEpisode MakeEpisode(BalanceGoal goal);
  // One that levels, or only what is above a capacity.
  bool IsWanted() const;
  // A server is overfull that was not when the last plan was made.
  bool IsAnyNewlyOverfull();
  void SeeOverfull();
  bool IsRunning() const {
    return episode_.has_value() && episode_->phase() != RebalanceEpisode::Phase::kEnded;
  }
  // Goes on with a plan; false: there is nothing more to plan.
  bool StepPlan(RebalanceEpisode& episode);
  void MaybeBegin();
  void PlanOn();
  void MoveOn();
  void OnMoveEnded(ChunkHandle handle, const absl::Status& status, uint64_t bytes);
  void Settle();
  // What was moved lies at its sources still.
  bool AnyTrims();
  bool HeartbeatsAreFresh();
  void End(const std::string& note);
  void StepDryRuns();

  Leader& leader_;
  const size_t visits_max_;
  std::optional<RebalanceEpisode> episode_;
  bool asked_ = false;  // an operator wants one
  // The episode begins no more moves and ends, with this note.
  std::optional<std::string> stopping_;
  SteadyTime not_before_;           // no new episode by itself
  std::set<ServerIndex> overfull_;  // servers that the last plan saw so
  bool only_overfull_ = false;      // the episode levels nothing
  bool gathering_stopped_ = false;  // from Stop until Start
  FailingChunks failing_;
  FailingChunks failing_gathers_;
  std::string note_;
  std::string held_;                  // why nothing may begin now, as of the last tick
  std::vector<uint64_t> heartbeats_;  // of the episode's servers when its last move ended
  bool settling_ = false;
  SteadyTime settling_since_;
  std::optional<SteadyTime> idle_since_;  // its last move has ended
  std::deque<DryRun> dry_runs_;
  LaterRun plan_;
  LaterRun move_;  // after moves have ended, or when the rate lets others begin
  LaterRun show_;  // dry runs
  Lifetime life_;
};

}  // namespace ballast::master
