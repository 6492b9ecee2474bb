// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/rebalance_loop.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/types/error.h"
#include "services/master/leader/leader.h"
#include "services/master/maintenance/repair/repair_planner.h"

namespace ballast::master {
namespace {

constexpr size_t kPlannedMovesMax = 1 << 18;  // of one plan
constexpr size_t kTriesMax = 256;             // moves tried in one step that must wait for limits
// After an episode that ended out of balance, before the next one.
constexpr int kPauseIntervals = 24;
// A chunk whose move has failed is left out of the next few episodes.
constexpr int kExcludedIntervals = 4 * kPauseIntervals;
// Servers' reports must be this many heartbeats, and an interval, younger than the last move and
// the deletes that belong to it, before they are judged. Deletes are awaited for so many intervals.
constexpr uint64_t kSettleHeartbeats = 2;
constexpr int kDeleteIntervals = 12;
constexpr size_t kDryRunsMax = 4;

// The chunk may have been spread since the move was planned.
bool LosesAZone(Fleet& fleet, const PlannedMove& move) {
  const std::optional<ChunkStatus> chunk = fleet.FindSettledChunk(move.handle);
  const ReplicaStatus* const from = chunk.has_value() ? chunk->Find(move.from) : nullptr;
  const ClusterView& view = fleet.Servers();
  return from != nullptr && from->position >= 0 && chunk->Find(move.to) == nullptr &&
         !MayMoveTo(view, *chunk, *from, view.PositionOf(move.to));
}

// Whether a fragment fits at its target is known only once the copies of its siblings have ended.
bool WaitsForSibling(Fleet& fleet, const CopyScheduler& copies, const PlannedMove& move) {
  const std::optional<ChunkStatus> chunk = fleet.FindChunk(move.handle);
  if (!chunk.has_value() || !chunk->stripe.has_value()) return false;
  for (uint32_t i = 0; i < chunk->stripe->layout.profile.fragments(); ++i) {
    if (copies.HasChunk(chunk->stripe->HandleOf(i))) return true;
  }
  return false;
}

}  // namespace

RebalanceLoop::RebalanceLoop(Leader& leader, size_t visits_max)
    : leader_(leader),
      visits_max_(visits_max),
      // What servers hold is not known before; repair comes first, too.
      not_before_(leader.Now() + leader.fleet.liveness.limits().window()),
      plan_(leader.executor(), [this] { PlanOn(); }),
      move_(leader.executor(), [this] { MoveOn(); }),
      show_(leader.executor(), [this] { StepDryRuns(); }) {}

BalanceGoal RebalanceLoop::GoalNow(bool only_overfull) {
  BalanceLimits limits{.only_overfull = only_overfull};
  // The usual length of a chunk here, so that goals are in whole chunks.
  uint64_t chunks = 0;
  uint64_t bytes = 0;
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    if (const ChunkTable* const table = leader_.catalog().chunks(shard)) {
      chunks += table->stored_count();
      bytes += table->length_sum();
    }
  }
  if (chunks > 0) {
    limits.chunk_bytes = std::max<uint64_t>(1, bytes / chunks);
  }
  return PlanBalanceGoal(leader_.fleet.Servers(), limits);
}

RebalanceEpisode RebalanceLoop::MakeEpisode(BalanceGoal goal) {
  // Other groups have chunks on the same servers, and plan for them.
  const bool shared = leader_.catalog().owned_shards().size() < leader_.machine().shard_count();
  return RebalanceEpisode(leader_.fleet.Servers(), std::move(goal), kPlannedMovesMax, shared);
}

bool RebalanceLoop::IsWanted() const {
  return asked_ || leader_.fleet.directory().settings().rebalance_auto() != 2;
}

bool RebalanceLoop::MayGather(ChunkHandle handle) const {
  return AllowsGathering() && !failing_gathers_.IsPaused(handle, leader_.Now());
}

bool RebalanceLoop::IsAnyNewlyOverfull() {
  return absl::c_any_of(leader_.fleet.Servers().servers(), [this](const ServerView& server) {
    return server.overfull && TakesPart(server) && !overfull_.contains(server.server);
  });
}

void RebalanceLoop::SeeOverfull() {
  overfull_.clear();
  for (const ServerView& server : leader_.fleet.Servers().servers()) {
    if (server.overfull) {
      overfull_.insert(server.server);
    }
  }
}

// --- episodes ------------------------------------------------------------------------------------

void RebalanceLoop::Start() {
  asked_ = true;
  gathering_stopped_ = false;
  failing_gathers_.EndPauses();
  failing_.EndPauses();
  stopping_.reset();
  Tick();
}

void RebalanceLoop::Stop() {
  gathering_stopped_ = true;
  asked_ = false;
  if (IsRunning()) {
    stopping_ = "stopped by an operator";
  }
}

void RebalanceLoop::Tick() {
  held_ = leader_.repair.WhyNotRebalance();
  const bool has_work = IsRunning() || IsWanted() || !overfull_.empty();
  failing_.Prune(
      [&](ChunkHandle handle) { return has_work && leader_.machine().HasChunk(handle); });
  failing_gathers_.Prune([this](ChunkHandle handle) {
    const std::optional<ChunkStatus> chunk = leader_.fleet.FindSettledChunk(handle);
    return IsWanted() && !gathering_stopped_ && chunk.has_value() &&
           Assess(leader_.fleet.Servers(), *chunk).need == ChunkNeed::kGather;
  });
  if (!IsRunning()) {
    MaybeBegin();
    return;
  }
  if (!stopping_.has_value() && IsAnyNewlyOverfull()) {
    stopping_.emplace();
  }
  if (stopping_.has_value() && episode_->progress().under_way == 0) {
    End(*std::exchange(stopping_, std::nullopt));
    return;
  }
  plan_.Soon();
  if (held_.empty()) {
    MoveOn();
    Settle();
  }
}

void RebalanceLoop::MaybeBegin() {
  const bool level = IsWanted();
  const bool due = asked_ || IsAnyNewlyOverfull() ||
                   (leader_.Now() >= not_before_ && (level || !overfull_.empty()));
  if (!due || !held_.empty()) {
    return;
  }
  SeeOverfull();
  BalanceGoal goal = GoalNow(/*only_overfull=*/!level);
  if (goal.bytes() == 0 || (!goal.triggered && !asked_)) {
    // The space promised to failed moves makes the servers look balanced for a while.
    if (failing_.ListPaused(leader_.Now()).empty()) failing_ = {};
    if (std::exchange(asked_, false)) {
      note_ = "nothing to do: all servers are within the settling distance";
    }
    // A look takes all servers, whose figures change once an interval.
    not_before_ =
        std::max(not_before_, leader_.Now() + leader_.fleet.liveness.limits().interval / 5);
    return;
  }
  LogInfo("master.rebalance_began", {{"bytes", goal.bytes()},
                                     {"mean_pct", goal.mean_pct},
                                     {"target_pct", goal.target_pct},
                                     {"asked", std::exchange(asked_, false)}});
  note_.clear();
  settling_ = false;
  only_overfull_ = !level;
  episode_.emplace(MakeEpisode(std::move(goal)));
  // Plans are deterministic, so each episode would otherwise begin with the same failures.
  for (const ChunkHandle handle : failing_.ListPaused(leader_.Now())) episode_->Exclude(handle);
  plan_.Soon();
}

bool RebalanceLoop::StepPlan(RebalanceEpisode& episode) {
  // Chunks of shards whose metadata may be old are left where they are.
  const auto reports = [this](ShardId shard) {
    return leader_.fleet.replicas.HasChunksAbove(shard) ? nullptr : leader_.fleet.ReportsOf(shard);
  };
  return episode.Step({leader_.catalog(), episode.view(), reports, leader_.HeatEpoch()},
                      visits_max_);
}

void RebalanceLoop::PlanOn() {
  if (episode_.has_value() && StepPlan(*episode_)) {
    plan_.Soon();
  }
  MoveOn();
}

void RebalanceLoop::MoveOn() {
  if (!episode_.has_value() || stopping_.has_value() || !held_.empty() ||
      episode_->waiting_count() == 0) {
    return;
  }
  std::vector<PlannedMove> waiting;
  while (waiting.size() < kTriesMax) {
    const std::optional<PlannedMove> move = episode_->NextMove();
    if (!move.has_value()) {
      break;
    }
    const ServerView* const to = leader_.fleet.Servers().Find(move->to);
    if (to == nullptr || !to->accepts || LosesAZone(leader_.fleet, *move) ||
        leader_.fleet.replicas.HasChunksAbove(move->handle.shard())) {
      episode_->OnMoveEnded(false, 0);
      continue;
    }
    if (WaitsForSibling(leader_.fleet, leader_.copies.scheduler, *move)) {
      waiting.push_back(*move);
      continue;
    }
    const absl::Status offered = leader_.copies.OfferNow(
        {move->handle, move->to, move->from, CopyPurpose::kRebalance},
        life_.Guard([this, handle = move->handle](const absl::StatusOr<CopyOutcome>& outcome) {
          if (!outcome.ok()) return OnMoveEnded(handle, outcome.status(), 0);
          OnMoveEnded(handle, outcome->status, outcome->bytes_copied);
        }));
    if (ReasonOf(offered) == v1::REASON_OVERLOADED) {
      waiting.push_back(*move);
    } else if (!offered.ok()) {
      episode_->OnMoveEnded(false, 0);
    }
  }
  if (waiting.size() == kTriesMax) {
    // They may all wait for one slow server, and must not hide the moves of the others.
    for (const PlannedMove& move : waiting) episode_->Defer(move);
  } else {
    // In reverse, so that the coldest is tried first again.
    for (auto it = waiting.rbegin(); it != waiting.rend(); ++it) episode_->PutBack(*it);
  }
  const SteadyTime now = leader_.Now();
  const auto free = leader_.copies.scheduler.NextFree(CopyBudget::kRebalance, now);
  if (!waiting.empty() && free.has_value()) {
    move_.After(*free - now);
  }
}

void RebalanceLoop::OnMoveEnded(ChunkHandle handle, const absl::Status& status, uint64_t bytes) {
  episode_->OnMoveEnded(status.ok(), bytes);
  if (status.ok()) {
    failing_.OnSuccess(handle);
  } else {
    failing_.OnFailure(handle, status,
                       leader_.fleet.liveness.limits().interval * kExcludedIntervals,
                       leader_.Now());
  }
  move_.Soon();
}

bool RebalanceLoop::HeartbeatsAreFresh() {
  const std::vector<ServerView>& servers = episode_->view().servers();
  const Liveness& liveness = leader_.fleet.liveness;
  if (!std::exchange(settling_, true)) {
    heartbeats_.clear();
    for (const ServerView& server : servers) {
      heartbeats_.push_back(liveness.heartbeat_count(server.server));
    }
    return false;
  }
  for (size_t i = 0; i < servers.size(); ++i) {
    const uint64_t count = liveness.heartbeat_count(servers[i].server);
    // One that was removed and taken back is counted from its return.
    heartbeats_[i] = std::min(heartbeats_[i], count);
    if (liveness.state(servers[i].server) == LivenessState::kAlive &&
        count < heartbeats_[i] + kSettleHeartbeats) {
      return false;
    }
  }
  return true;
}

bool RebalanceLoop::AnyTrims() {
  return absl::c_any_of(leader_.catalog().owned_shards(), [this](ShardId shard) {
    const TrimSet* const trims = leader_.catalog().trims(shard);
    return trims != nullptr && !trims->empty();
  });
}

void RebalanceLoop::Settle() {
  if (!episode_->idle()) {
    settling_ = false;
    idle_since_.reset();
    return;
  }
  const SteadyTime now = leader_.Now();
  const absl::Duration interval = leader_.fleet.liveness.limits().interval;
  idle_since_ = idle_since_.value_or(now);
  if (now - *idle_since_ < interval * kDeleteIntervals && AnyTrims()) {
    settling_ = false;
    return;
  }
  if (!settling_) {
    settling_since_ = now;
  }
  if (!HeartbeatsAreFresh() || now - settling_since_ < interval) {
    return;
  }
  settling_ = false;
  SeeOverfull();
  BalanceGoal goal = GoalNow(only_overfull_);
  // Within the band, or as near as whole chunks come.
  const uint64_t left = goal.bytes();
  const bool stuck = episode_->progress().plans > 1 && episode_->waiting_count() == 0 &&
                     episode_->progress().moves_done == 0;
  if (left == 0 || stuck || !episode_->Replan(leader_.fleet.Servers(), std::move(goal))) {
    End(left == 0 ? std::string()
                  : absl::StrCat("no more data can move; ", FormatBytes(left),
                                 " remain unbalanced, counting other files on the disks"));
  }
}

void RebalanceLoop::End(const std::string& note) {
  const RebalanceEpisode::Progress& progress = episode_->progress();
  LogInfo("master.rebalance_ended", {{"moves", progress.moves_done},
                                     {"failed", progress.moves_failed},
                                     {"bytes", progress.bytes_moved},
                                     {"plans", progress.plans},
                                     {"note", note}});
  episode_->End();
  stopping_.reset();
  note_ = note;
  not_before_ =
      leader_.Now() + (note.empty() ? absl::ZeroDuration()
                                    : leader_.fleet.liveness.limits().interval * kPauseIntervals);
}

std::string RebalanceLoop::note() const {
  return !held_.empty() && (IsWanted() || IsRunning()) ? held_ : note_;
}

// --- plans that are only shown -------------------------------------------------------------------

bool RebalanceLoop::Plan(PlanDone done) {
  if (dry_runs_.size() >= kDryRunsMax) {
    return false;
  }
  dry_runs_.push_back({MakeEpisode(GoalNow()), std::move(done)});
  show_.Soon();
  return true;
}

void RebalanceLoop::StepDryRuns() {
  if (dry_runs_.empty()) {
    return;
  }
  if (!StepPlan(dry_runs_.front().episode)) {
    dry_runs_.front().done(dry_runs_.front().episode);
    dry_runs_.pop_front();
  }
  show_.Soon();
}

}  // namespace ballast::master
