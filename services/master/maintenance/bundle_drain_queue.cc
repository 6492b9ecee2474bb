// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/bundle_drain_queue.h"

namespace ballast::master {
namespace {

constexpr size_t kRoutineInARowMax = 3;

size_t CountUnusual(DrainReason reason) {
  return reason == DrainReason::kRefill || reason == DrainReason::kDeadMembers ? 0 : 1;
}

}  // namespace

void BundleDrainQueue::Add(const Drain& drain) {
  const auto [entry, is_new] = all_.try_emplace(drain.bundle, drain);
  Drain& queued = entry->second;
  const bool more_urgent =
      std::tie(drain.reason, drain.live_members) < std::tie(queued.reason, queued.live_members);
  if (is_new || (more_urgent && waiting_.erase(queued) > 0)) {
    if (!is_new) unusual_ -= CountUnusual(queued.reason);
    unusual_ += CountUnusual(drain.reason);
    queued = drain;
    waiting_.insert(drain);
  }
}

void BundleDrainQueue::Remove(ChunkHandle bundle) {
  const auto entry = all_.find(bundle);
  if (entry == all_.end()) return;
  unusual_ -= CountUnusual(entry->second.reason);
  waiting_.erase(entry->second);
  all_.erase(entry);
}

void BundleDrainQueue::RemoveShard(ShardId shard) {
  while (ContainsShard(shard)) Remove(all_.lower_bound(ChunkHandle(shard, 0))->first);
}

bool BundleDrainQueue::ContainsShard(ShardId shard) const {
  const auto first = all_.lower_bound(ChunkHandle(shard, 0));
  return first != all_.end() && first->first.shard() == shard;
}

std::optional<BundleDrainQueue::Drain> BundleDrainQueue::Take(
    absl::FunctionRef<bool(const Drain&)> is_due) {
  std::optional<Drain> drain = FirstDue(DrainReason::kUnsafe, is_due);
  if (!drain.has_value()) return std::nullopt;
  if (CountUnusual(drain->reason) == 0 && routine_in_a_row_ >= kRoutineInARowMax) {
    drain = FirstDue(DrainReason::kCostlierProfile, is_due).value_or(*drain);
  }
  routine_in_a_row_ = CountUnusual(drain->reason) == 0 ? routine_in_a_row_ + 1 : 0;
  waiting_.erase(*drain);
  return drain;
}

std::optional<BundleDrainQueue::Drain> BundleDrainQueue::FirstDue(
    DrainReason from, absl::FunctionRef<bool(const Drain&)> is_due) const {
  for (auto it = waiting_.lower_bound(Drain{from, 0, SteadyTime(), ChunkHandle()});
       it != waiting_.end();) {
    const Drain drain = *it;
    if (is_due(drain)) return drain;
    it = waiting_.lower_bound(Drain{drain.reason, static_cast<uint8_t>(drain.live_members + 1),
                                    SteadyTime(), ChunkHandle()});
  }
  return std::nullopt;
}

}  // namespace ballast::master
