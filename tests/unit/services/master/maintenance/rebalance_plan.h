// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "services/master/maintenance/balance/rebalance_episode.h"

namespace ballast::master {

// Coldest first, then by handle.
inline void SortByHeat(std::vector<PlannedMove>& moves) {
  std::sort(moves.begin(), moves.end(), [](const PlannedMove& a, const PlannedMove& b) {
    return a.heat != b.heat ? a.heat < b.heat : a.handle < b.handle;
  });
}

// Goal and moves in one go. `for_each_chunk(fn)` calls
// fn(const ChunkStatus&, uint8_t heat) for every chunk.
struct RebalancePlan {
  BalanceGoal goal;
  std::vector<PlannedMove> moves;  // coldest first
  std::vector<BlockedBytes> blocked;
};

template <typename ForEachChunk>
RebalancePlan PlanRebalance(const ClusterView& view, const BalanceLimits& limits, size_t moves_max,
                            const ForEachChunk& for_each_chunk, bool shared = false) {
  RebalancePlan plan;
  plan.goal = PlanBalanceGoal(view, limits);
  if (!plan.goal.triggered) {
    return plan;
  }
  MoveChooser chooser(view, plan.goal, moves_max, shared);
  for_each_chunk([&](const ChunkStatus& chunk, uint8_t heat) { chooser.Survey(chunk, heat); });
  chooser.EndSurvey();
  std::set<ChunkHandle> chosen;
  do {
    for_each_chunk([&](const ChunkStatus& chunk, uint8_t heat) {
      if (chosen.contains(chunk.handle)) {
        return;
      }
      if (const std::optional<PlannedMove> move = chooser.Choose(chunk, heat)) {
        plan.moves.push_back(*move);
        chosen.insert(chunk.handle);
      }
    });
  } while (chooser.EndPass());
  SortByHeat(plan.moves);
  plan.blocked = chooser.Blocked();
  return plan;
}

}  // namespace ballast::master
