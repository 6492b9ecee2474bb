// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/rebalance_episode.h"

#include <algorithm>
#include <limits>

#include "absl/algorithm/container.h"
#include "common/base/check.h"
#include "services/master/maintenance/balance/copyset_planner.h"

namespace ballast::master {

RebalanceEpisode::RebalanceEpisode(ClusterView view, BalanceGoal goal, size_t moves_max,
                                   bool shared)
    : moves_max_(moves_max), shared_(shared) {
  BeginPlan(std::move(view), std::move(goal));
}

void RebalanceEpisode::BeginPlan(ClusterView view, BalanceGoal goal) {
  view_ = std::make_unique<const ClusterView>(std::move(view));
  goal_ = std::move(goal);
  chooser_ = std::make_unique<MoveChooser>(*view_, goal_, moves_max_, shared_);
  walk_.Restart();
  waiting_.clear();
  waiting_count_ = 0;
  blocked_.clear();
  phase_ = Phase::kSurveying;
  if (chooser_->done()) {
    EndPlan();
  }
}

bool RebalanceEpisode::Step(const ChunkWorld& world, size_t visits_max) {
  if (phase_ != Phase::kSurveying && phase_ != Phase::kChoosing) {
    return false;
  }
  size_t visited = 0;
  const auto visit = [&](const ShardReports& reports, ChunkHandle handle,
                         const ChunkRecord& record) {
    if (phase_ == Phase::kChoosing && record.heat() > chooser_->heat_max()) {
      return;
    }
    bool interesting = false;
    record.ForEachReplica(
        [&](ServerIndex server, uint8_t) { interesting |= chooser_->Sheds(server); });
    if (!interesting || chosen_.Contains(handle)) {
      return;
    }
    // Judged by the plan's own view, so that positions and amounts fit.
    const ChunkStatus chunk = StatusOfChunk(*view_, reports, handle, record);
    if (phase_ == Phase::kSurveying) {
      chooser_->Survey(chunk, record.heat());
    } else {
      visited += Choose(chunk, record.heat());
    }
  };
  const bool ended = walk_.Step(world, visits_max, visited, visit);
  if (!ended && !(phase_ == Phase::kChoosing && chooser_->done())) {
    return true;
  }
  if (phase_ == Phase::kSurveying) {
    chooser_->EndSurvey();
    phase_ = Phase::kChoosing;
  } else if (chooser_->done() || !chooser_->EndPass()) {
    EndPlan();
  }
  walk_.Restart();
  return phase_ != Phase::kMoving;
}

size_t RebalanceEpisode::Choose(const ChunkStatus& chunk, uint8_t heat) {
  if (chunk.stripe.has_value()) {
    // The chooser does not see where siblings are planned to go, so each plan adds one per stripe.
    int chosen = 0;
    for (uint32_t i = 0; i < chunk.stripe->layout.profile.fragments(); ++i) {
      chosen += chosen_.Contains(chunk.stripe->HandleOf(i)) ? 1 : 0;
    }
    if (chosen >= progress_.plans) return 0;
  }
  const uint64_t tried = chooser_->targets_tried();
  if (const std::optional<PlannedMove> move = chooser_->Choose(chunk, heat)) {
    chosen_.Add(move->handle);
    waiting_[heat].push_back(*move);
    ++waiting_count_;
    waiting_bytes_ += move->length_bytes;
  }
  return (chooser_->targets_tried() - tried) / kTargetsAVisit;
}

void RebalanceEpisode::EndPlan() {
  blocked_ = chooser_->Blocked();
  chooser_.reset();
  progress_.moves_planned += waiting_count_;
  progress_.bytes_planned += std::exchange(waiting_bytes_, 0);
  phase_ = Phase::kMoving;
}

std::optional<PlannedMove> RebalanceEpisode::NextMove() {
  if (phase_ != Phase::kMoving || waiting_count_ == 0) {
    return std::nullopt;
  }
  while (waiting_.begin()->second.empty()) {
    waiting_.erase(waiting_.begin());
  }
  std::deque<PlannedMove>& coldest = waiting_.begin()->second;
  const PlannedMove move = coldest.front();
  coldest.pop_front();
  --waiting_count_;
  ++progress_.under_way;
  return move;
}

std::vector<PlannedMove> RebalanceEpisode::FirstWaiting(size_t moves_max) const {
  std::vector<PlannedMove> first;
  if (phase_ != Phase::kMoving) {
    return first;
  }
  for (const auto& [heat, moves] : waiting_) {
    for (const PlannedMove& move : moves) {
      if (first.size() >= moves_max) {
        return first;
      }
      first.push_back(move);
    }
  }
  return first;
}

void RebalanceEpisode::OnMoveEnded(bool moved, uint64_t bytes) {
  CHECK_GT(progress_.under_way, 0u);
  --progress_.under_way;
  ++(moved ? progress_.moves_done : progress_.moves_failed);
  progress_.bytes_moved += moved ? bytes : 0;
}

bool RebalanceEpisode::Replan(ClusterView view, BalanceGoal goal) {
  CHECK(idle());
  if (goal.bytes() == 0 || progress_.plans >= kPlansMax) {
    phase_ = Phase::kEnded;
    return false;
  }
  ++progress_.plans;
  BeginPlan(std::move(view), std::move(goal));
  return true;
}

MoveChooser::MoveChooser(const ClusterView& view, const BalanceGoal& goal, size_t moves_max,
                         bool shared)
    : view_(view), moves_left_(moves_max), source_of_(view.size(), -1) {
  if (shared) {
    whole_ = goal;
    own_bytes_.resize(view.size());
  }
  SetGoal(goal);
}

void MoveChooser::SetGoal(const BalanceGoal& goal) {
  targets_.clear();
  by_left_.clear();
  to_shed_ = 0;
  sources_.reserve(static_cast<size_t>(
      std::count_if(goal.servers.begin(), goal.servers.end(),
                    [](const ServerGoal& server) { return server.shed_bytes > 0; })));
  for (const ServerGoal& server : goal.servers) {
    int& source_of = source_of_[static_cast<size_t>(server.position)];
    if (server.shed_bytes > 0 && source_of < 0) {
      source_of = static_cast<int>(sources_.size());
      sources_.emplace_back().server = server.server;
    }
    if (source_of >= 0) {
      Source& source = sources_[static_cast<size_t>(source_of)];
      source.shed_bytes = server.shed_bytes;
      source.left = static_cast<int64_t>(server.shed_bytes);
      to_shed_ += source.left > 0 ? 1 : 0;
    } else if (server.gain_bytes > 0) {
      targets_.push_back({server.position, static_cast<int64_t>(server.gain_bytes)});
      by_left_.emplace(-targets_.back().left, targets_.size() - 1);
    }
  }
}

bool MoveChooser::MayMove(const ChunkStatus& chunk, const ReplicaStatus& replica) const {
  return replica.counts && !replica.draining && replica.position >= 0 &&
         source_of_[static_cast<size_t>(replica.position)] >= 0 &&
         chunk.staying() >= static_cast<int>(chunk.wanted_replicas);
}

void MoveChooser::Survey(const ChunkStatus& chunk, uint8_t heat) {
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!own_bytes_.empty() && replica.counts && replica.position >= 0) {
      own_bytes_[static_cast<size_t>(replica.position)] += chunk.length_bytes;
    }
    if (MayMove(chunk, replica)) {
      const int source = source_of_[static_cast<size_t>(replica.position)];
      sources_[static_cast<size_t>(source)].bytes_by_heat[heat] += chunk.length_bytes;
    }
  }
}

void MoveChooser::SetHeatMax(Source& source, uint64_t wanted_bytes) {
  uint64_t colder = 0;
  int heat = 0;
  while (heat < kHeats - 1 &&
         colder + source.bytes_by_heat[static_cast<size_t>(heat)] < wanted_bytes) {
    colder += source.bytes_by_heat[static_cast<size_t>(heat)];
    ++heat;
  }
  source.heat_max = heat;
  source.left_at_max = wanted_bytes > colder ? static_cast<int64_t>(wanted_bytes - colder) : 0;
}

void MoveChooser::EndSurvey() {
  if (!own_bytes_.empty()) {
    SetGoal(OwnPart(whole_, view_, own_bytes_));
  }
  for (Source& source : sources_) {
    SetHeatMax(source, static_cast<uint64_t>(source.left));
  }
  SeeHeatMax();
}

void MoveChooser::SeeHeatMax() {
  heat_max_ = -1;
  for (const Source& source : sources_) {
    heat_max_ = source.left > 0 ? std::max(heat_max_, source.heat_max) : heat_max_;
  }
}

bool MayMoveTo(const ClusterView& view, const ChunkStatus& chunk, const ReplicaStatus& from,
               int position) {
  // A plan can be older than a label.
  if (!view.IsHome(chunk.storage_class, static_cast<size_t>(position)) &&
      view.IsHome(chunk.storage_class, static_cast<size_t>(from.position))) {
    return false;
  }
  if (chunk.placed_as_fragment()) {
    const auto target = static_cast<size_t>(position);
    return chunk.Find(view.at(target).server) == nullptr && chunk.stripe->FitsAt(view, target);
  }
  const uint32_t zone = view.ZoneAt(static_cast<size_t>(position));
  bool zone_has_one = false;   // another replica that stays in the target's zone
  bool source_shares = false;  // another one in the source's zone
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.position == position) {
      return false;
    }
    if (replica.position < 0 || !replica.counts || replica.server == from.server) {
      continue;
    }
    const uint32_t own = view.ZoneAt(static_cast<size_t>(replica.position));
    zone_has_one |= own == zone;
    source_shares |= own == view.ZoneAt(static_cast<size_t>(from.position));
  }
  return !zone_has_one || source_shares || zone == view.ZoneAt(static_cast<size_t>(from.position));
}

std::optional<size_t> MoveChooser::TargetFor(const ChunkStatus& chunk, const ReplicaStatus& from) {
  const NearestSets sets(view_, chunk, from.server);
  for (const auto& [left, index] : by_left_) {
    ++targets_tried_;
    const int position = targets_[index].position;
    if (sets.Contain(view_.at(static_cast<size_t>(position)).server) &&
        MayMoveTo(view_, chunk, from, position)) {
      return index;
    }
  }
  return std::nullopt;
}

std::optional<PlannedMove> MoveChooser::Choose(const ChunkStatus& chunk, uint8_t heat) {
  if (done()) {
    return std::nullopt;
  }
  const ReplicaStatus* from = nullptr;
  int64_t most_left = 0;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!MayMove(chunk, replica)) {
      continue;
    }
    const Source& source =
        sources_[static_cast<size_t>(source_of_[static_cast<size_t>(replica.position)])];
    const bool cold = heat < source.heat_max || (heat == source.heat_max && source.left_at_max > 0);
    if (cold && source.left > most_left) {
      from = &replica;
      most_left = source.left;
    }
  }
  if (from == nullptr) {
    return std::nullopt;
  }
  const std::optional<size_t> found = TargetFor(chunk, *from);
  if (!found.has_value()) {
    return std::nullopt;
  }
  Source& source = sources_[static_cast<size_t>(source_of_[static_cast<size_t>(from->position)])];
  Target& target = targets_[*found];
  const auto length = static_cast<int64_t>(chunk.length_bytes);
  if (heat == source.heat_max) {
    source.left_at_max -= length;
  }
  source.left -= length;
  source.chose = true;
  to_shed_ -= source.left <= 0;
  by_left_.erase({-target.left, *found});
  target.left -= length;
  if (target.left > 0) {
    by_left_.emplace(-target.left, *found);
  }
  --moves_left_;
  return PlannedMove{chunk.handle, from->server,
                     view_.at(static_cast<size_t>(target.position)).server, chunk.length_bytes,
                     heat};
}

bool MoveChooser::EndPass() {
  ++passes_;
  if (done() || passes_ >= kPassesMax) {
    return false;
  }
  bool again = false;
  for (Source& source : sources_) {
    if (source.left <= 0) {
      continue;
    }
    // What was let through could not all go: let hotter chunks through, in the last pass any.
    const int before = source.heat_max;
    if (passes_ == kPassesMax - 1) {
      source.heat_max = kHeats - 1;
      source.left_at_max = std::numeric_limits<int64_t>::max() / 2;
    } else {
      uint64_t through = 0;
      for (int heat = 0; heat <= source.heat_max; ++heat) {
        through += source.bytes_by_heat[static_cast<size_t>(heat)];
      }
      SetHeatMax(source, through + (static_cast<uint64_t>(source.left) << passes_));
    }
    again |= source.heat_max > before || source.chose;
    source.chose = false;
  }
  SeeHeatMax();
  return again;
}

std::vector<BlockedBytes> MoveChooser::Blocked() const {
  std::vector<BlockedBytes> blocked;
  for (const Source& source : sources_) {
    if (source.left <= 0 || by_left_.empty() || moves_left_ == 0) {
      continue;
    }
    const uint64_t held = absl::c_accumulate(source.bytes_by_heat, uint64_t{0});
    blocked.push_back(
        {source.server, static_cast<uint64_t>(source.left), held < source.shed_bytes});
  }
  return blocked;
}

}  // namespace ballast::master
