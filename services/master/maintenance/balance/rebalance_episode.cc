// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/rebalance_episode.h"

#include <cmath>
#include <limits>
#include <queue>
#include <tuple>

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

namespace {

// A server that takes part. Bytes move in portions, so sheds and gains are counted in them.
struct Part {
  int position = 0;
  double capacity = 0;
  double used = 0;
  bool accepts = false;
  bool overfull = false;
  int64_t shed = 0;
  int64_t gain = 0;
};

int64_t Portions(double bytes, double portion) {
  // A hair above a whole number is rounding, not need.
  return bytes <= 0 ? 0 : static_cast<int64_t>(std::ceil(bytes / portion - 1e-6));
}

// A server that may give portions, as stairs that lead down from `top`, a step a portion. Taking
// portions is the same with all signs turned.
struct Stairs {
  Part* part;
  double top = 0;
  double height = 0;  // of a step
  int64_t steps = 0;  // taken

  double At(int64_t step) const { return top - static_cast<double>(step) * height; }
  // Whether the next step after so many begins above `level` and does not end below `bottom`.
  bool MayGo(int64_t step, double level, double bottom) const {
    return At(step) > level && At(step + 1) >= bottom;
  }
  int64_t StepsAbove(double level, double bottom) const {
    const double guess = std::min((top - level) / height, (top - bottom) / height);
    int64_t count = std::max<int64_t>(static_cast<int64_t>(guess), 0);
    while (count > 0 && !MayGo(count - 1, level, bottom)) {
      --count;
    }
    while (MayGo(count, level, bottom)) {
      ++count;
    }
    return count;
  }
};

// Takes `wanted` steps, or as many as there are above `last`, each from where one stands highest
// then. The level above which all steps are needed is found by halving, so that the cost does not
// grow with the number of steps; the few that lie just there are taken one by one.
void TakeHighestSteps(std::vector<Stairs>& all, int64_t wanted, double last, double bottom) {
  constexpr int kHalvings = 20;  // leaves about a step each
  const auto count_above = [&](double level) {
    int64_t count = 0;
    for (const Stairs& stairs : all) {
      count += stairs.StepsAbove(level, bottom);
    }
    return count;
  };
  double low = last;
  double high = last;
  for (const Stairs& stairs : all) {
    high = std::max(high, stairs.top);
  }
  if (count_above(low) <= wanted) {
    high = low;
  }
  for (int i = 0; i < kHalvings && high > low; ++i) {
    const double middle = (low + high) / 2;
    (count_above(middle) <= wanted ? high : low) = middle;
  }
  using Ranked = std::pair<double, int>;  // where it stands, index; the first of equals first
  std::priority_queue<Ranked> highest;
  for (size_t i = 0; i < all.size(); ++i) {
    all[i].steps = all[i].StepsAbove(high, bottom);
    wanted -= all[i].steps;
    if (all[i].MayGo(all[i].steps, last, bottom)) {
      highest.emplace(all[i].At(all[i].steps), -static_cast<int>(i));
    }
  }
  for (; wanted > 0 && !highest.empty(); --wanted) {
    Stairs& stairs = all[static_cast<size_t>(-highest.top().second)];
    const int index = highest.top().second;
    highest.pop();
    ++stairs.steps;
    if (stairs.MayGo(stairs.steps, last, bottom)) {
      highest.emplace(stairs.At(stairs.steps), index);
    }
  }
}

// The fraction of its capacity that is used when it has shed and gained what it must.
double FillAfter(const Part& part, double portion) {
  return (part.used + static_cast<double>(part.gain - part.shed) * portion) / part.capacity;
}

// Lets the fullest shed until `missing` portions have come together. None goes below the target
// for it, nor gives away what another portion would take out of the band.
void ShedMore(std::vector<Part>& parts, int64_t missing, double portion, double target, double lo) {
  std::vector<Stairs> all;
  for (Part& part : parts) {
    if (part.gain == 0) {
      all.push_back({&part, FillAfter(part, portion), portion / part.capacity});
    }
  }
  TakeHighestSteps(all, missing, target, lo);
  for (const Stairs& stairs : all) {
    stairs.part->shed += stairs.steps;
  }
}

// Likewise, lets the emptiest gain.
void GainMore(std::vector<Part>& parts, int64_t missing, double portion, double target, double hi) {
  std::vector<Stairs> all;
  for (Part& part : parts) {
    if (part.accepts && part.shed == 0) {
      all.push_back({&part, -FillAfter(part, portion), portion / part.capacity});
    }
  }
  TakeHighestSteps(all, missing, -target, -hi);
  for (const Stairs& stairs : all) {
    stairs.part->gain += stairs.steps;
  }
}

// Chunks only move within their copysets, so the fullest server may have nothing for the emptiest.
// Instead the needs of one side limit the plan, and the other side offers all that the band allows.
void OfferWholeBand(std::vector<Part>& parts, bool to_gainers, double portion, double lo,
                    double hi) {
  const auto whole = [portion](double bytes) {
    return static_cast<int64_t>(std::clamp(bytes / portion, 0.0, 0x1p53));
  };
  for (Part& part : parts) {
    if (to_gainers) {
      part.shed = std::max(part.shed, whole(part.used - lo * part.capacity));
    } else if (part.accepts) {
      part.gain = std::max(part.gain, whole(hi * part.capacity - part.used));
    }
  }
}

BalanceGoal PlanGoalOfTier(const ClusterView& view, const BalanceLimits& limits,
                           const Utilisation& utilisation, Tier tier) {
  BalanceGoal goal;
  goal.chunk_bytes = std::max<uint64_t>(limits.chunk_bytes, 1);
  std::vector<Part> parts;
  double used = 0;
  double capacity = 0;
  const auto in_tier = [&](size_t position) { return view.at(position).tier == tier; };
  goal.mean_pct = utilisation.tier_mean_pct[tier];
  goal.triggered = std::ranges::any_of(utilisation.overloaded, in_tier) ||
                   std::ranges::any_of(utilisation.underloaded, in_tier);
  for (size_t i = 0; i < view.size(); ++i) {
    const ServerView& server = view.at(i);
    if (!TakesPart(server) || !in_tier(i)) {
      continue;
    }
    parts.push_back({static_cast<int>(i), static_cast<double>(server.capacity_bytes),
                     static_cast<double>(server.used_bytes), server.accepts, server.overfull});
    used += parts.back().used;
    capacity += parts.back().capacity;
  }
  if (parts.empty()) {
    return goal;
  }
  const double target = used / capacity;
  goal.target_pct = target * 100;
  const double hi = std::min(target + limits.settle_points / 100, 1.0);
  const double lo = std::min(target - limits.settle_points / 100, hi);
  const auto portion = static_cast<double>(goal.chunk_bytes);
  int64_t unmatched = 0;  // gains without a shed
  for (Part& part : parts) {
    goal.triggered |= part.overfull;
    if (limits.only_overfull) {
      part.shed = part.overfull ? Portions(part.used - part.capacity, portion) : 0;
    } else {
      part.shed = Portions(part.used - hi * part.capacity, portion);
      part.gain = part.accepts ? Portions(lo * part.capacity - part.used, portion) : 0;
    }
    unmatched += part.gain - part.shed;
  }
  const auto is_outside = [](const Part& part) { return part.shed > 0 || part.gain > 0; };
  if (view.copysets() != nullptr && std::ranges::any_of(parts, is_outside)) {
    const bool to_gainers = unmatched > 0 && std::ranges::none_of(parts, &Part::overfull);
    OfferWholeBand(parts, to_gainers, portion, lo, hi);
  } else if (unmatched > 0) {
    ShedMore(parts, unmatched, portion, target, lo);
  } else {
    GainMore(parts, -unmatched, portion, target, hi);
  }
  for (const Part& part : parts) {
    if (part.shed == 0 && part.gain == 0) {
      continue;
    }
    ServerGoal& server = goal.servers.emplace_back();
    server.position = part.position;
    server.server = view.at(static_cast<size_t>(part.position)).server;
    server.shed_bytes = static_cast<uint64_t>(part.shed) * limits.chunk_bytes;
    server.gain_bytes = static_cast<uint64_t>(part.gain) * limits.chunk_bytes;
    goal.shed_bytes += server.shed_bytes;
    goal.gain_bytes += server.gain_bytes;
  }
  return goal;
}

}  // namespace

BalanceGoal PlanBalanceGoal(const ClusterView& view, const BalanceLimits& limits) {
  const Utilisation utilisation = MeasureUtilisation(view, limits.threshold_points);
  const auto rank = [](const BalanceGoal& goal) {
    return std::tuple(goal.bytes() > 0, goal.triggered, goal.target_pct > 0);
  };
  BalanceGoal best = PlanGoalOfTier(view, limits, utilisation, 0);
  for (Tier tier = 1; tier < kTiers; ++tier) {
    if (utilisation.tier_mean_pct[tier] == 0) continue;
    BalanceGoal goal = PlanGoalOfTier(view, limits, utilisation, tier);
    if (rank(goal) > rank(best)) best = std::move(goal);
  }
  return best;
}

BalanceGoal OwnPart(const BalanceGoal& goal, const ClusterView& view,
                    const std::vector<uint64_t>& own_bytes) {
  const auto round = [&](double bytes) {
    const auto portion = static_cast<double>(goal.chunk_bytes);
    return static_cast<uint64_t>(std::llround(bytes / portion)) * goal.chunk_bytes;
  };
  BalanceGoal own = goal;
  own.servers.clear();
  own.shed_bytes = own.gain_bytes = 0;
  double shed = 0;
  const auto part_at = [&](const ServerGoal& server) {
    const auto position = static_cast<size_t>(server.position);
    const auto used = static_cast<double>(view.at(position).used_bytes);
    return used == 0 ? 0 : std::min(1.0, static_cast<double>(own_bytes[position]) / used);
  };
  for (const ServerGoal& server : goal.servers) {
    shed += static_cast<double>(server.shed_bytes) * part_at(server);
  }
  const double part = goal.shed_bytes == 0 ? 0 : shed / static_cast<double>(goal.shed_bytes);
  for (ServerGoal server : goal.servers) {
    server.shed_bytes = round(static_cast<double>(server.shed_bytes) * part_at(server));
    server.gain_bytes = round(static_cast<double>(server.gain_bytes) * part);
    own.shed_bytes += server.shed_bytes;
    own.gain_bytes += server.gain_bytes;
    own.servers.push_back(server);
  }
  return own;
}

Utilisation MeasureUtilisation(const ClusterView& view, double threshold_points) {
  Utilisation result;
  std::array<size_t, kTiers> servers = {};
  for (const ServerView& server : view.servers()) {
    if (TakesPart(server)) {
      result.mean_pct += server.utilization_pct;
      ++result.servers;
      result.tier_mean_pct[server.tier] += server.utilization_pct;
      ++servers[server.tier];
    }
  }
  for (size_t tier = 0; tier < kTiers; ++tier) {
    result.tier_mean_pct[tier] /= static_cast<double>(std::max<size_t>(servers[tier], 1));
  }
  result.mean_pct /= static_cast<double>(std::max<size_t>(result.servers, 1));
  const auto pct = [&](size_t position) { return view.at(position).utilization_pct; };
  for (size_t i = 0; i < view.size(); ++i) {
    const double off = pct(i) - result.tier_mean_pct[view.at(i).tier];
    if (TakesPart(view.at(i)) && off > threshold_points) {
      result.overloaded.push_back(i);
    } else if (TakesPart(view.at(i)) && off < -threshold_points) {
      result.underloaded.push_back(i);
    }
  }
  std::ranges::stable_sort(result.overloaded, std::greater(), pct);
  std::ranges::stable_sort(result.underloaded, {}, pct);
  return result;
}

}  // namespace ballast::master
