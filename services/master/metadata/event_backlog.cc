// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/base/byte_units.h"
#include "common/types/events.h"
#include "services/master/metadata/event_calls.h"

// The sizes and limits of a group's event queues. Only counters are read, never the database.

namespace ballast::master {
namespace {

using EventBacklog = v1::GetEventBacklogResponse::Backlog;
using EventLoss = v1::GetEventBacklogResponse::Loss;

constexpr uint64_t kEventLimitBytesMax = GiB(1);
// A target that keeps up loses nothing even on a full disk.
constexpr uint64_t kEventLimitBytesMin = MiB(4);

void AddEvents(uint64_t events, uint64_t bytes, uint64_t oldest_unix_ms, bool all_failing,
               EventBacklog& sum) {
  const bool first = sum.events() == 0;
  if (first || oldest_unix_ms < sum.oldest_unix_ms()) sum.set_oldest_unix_ms(oldest_unix_ms);
  sum.set_all_failing(all_failing && (first || sum.all_failing()));
  sum.set_events(sum.events() + events);
  sum.set_bytes(sum.bytes() + bytes);
}

void AddStoredQueue(const Shard& shard, const mlog::EventQueueState& state, uint64_t now_ms,
                    EventBacklog& sum) {
  const mlog::TargetState& keys = state.keys();
  AddEvents(state.events(), keys.bytes(), StoredEventQueue(shard.auxiliary(), state).OldestUnixMs(),
            keys.keys() == keys.failing_keys(), sum);
  if (keys.keys() > keys.failing_keys()) {
    sum.set_fresh_slices(sum.fresh_slices() | (uint32_t{1} << (shard.id().value() % kEventSlices)));
  }
  if (keys.failing_keys() == 0) return;
  if (sum.failing_keys() == 0 || keys.oldest_failing_unix_ms() < sum.oldest_failing_unix_ms()) {
    sum.set_oldest_failing_unix_ms(keys.oldest_failing_unix_ms());
    sum.set_error(state.error());
  }
  sum.set_failing_keys(sum.failing_keys() + keys.failing_keys());
  if (keys.next_retry_unix_ms() <= shard.ClockAt(now_ms)) sum.set_retry_due(true);
}

void AddEventLoss(const mlog::EventQueueState& state, EventLoss& sum) {
  if (sum.events() == 0 || state.first_dropped_unix_ms() < sum.first_unix_ms()) {
    sum.set_first_unix_ms(state.first_dropped_unix_ms());
  }
  sum.set_target(state.target());
  sum.set_last_unix_ms(std::max(sum.last_unix_ms(), state.last_dropped_unix_ms()));
  sum.set_events(sum.events() + state.dropped_events());
}

}  // namespace

uint64_t EventLimitBytes(uint64_t free_bytes) {
  return std::clamp(free_bytes / 4, kEventLimitBytesMin, kEventLimitBytesMax);
}

void ReadEventBacklog(const MasterMachine& machine, v1::GetEventBacklogResponse& response,
                      uint64_t limit_bytes, uint64_t now_ms) {
  std::map<std::string, EventBacklog> backlogs;
  std::map<std::string, EventLoss> losses;
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) return;
    for (const auto& [target, queue] : shard.events().queues()) {
      AddEvents(queue.events.size(), queue.bytes,
                EventQueues::Parse(queue.events.begin()->second).unix_ms(), /*all_failing=*/false,
                backlogs[target]);
    }
    for (const auto& [number, state] : shard.stored_events().states()) {
      if (state.keys().removed()) continue;
      if (state.events() > 0) AddStoredQueue(shard, state, now_ms, backlogs[state.target()]);
      if (state.dropped_events() > 0) AddEventLoss(state, losses[state.target()]);
    }
  });
  for (auto& [target, backlog] : backlogs) {
    backlog.set_target(target);
    backlog.set_limit_bytes(limit_bytes);
    backlog.set_used_percent(static_cast<uint32_t>(100 * backlog.bytes() / limit_bytes));
    *response.add_backlogs() = std::move(backlog);
  }
  for (auto& [target, loss] : losses) *response.add_losses() = std::move(loss);
}

mlog::EventStorage PlanEventStorage(const MasterMachine& machine, uint64_t limit_bytes) {
  v1::GetEventBacklogResponse response;
  ReadEventBacklog(machine, response, limit_bytes);
  mlog::EventStorage storage;
  for (const EventBacklog& backlog : response.backlogs()) {
    if (backlog.bytes() >= limit_bytes) storage.add_full_targets(backlog.target());
  }
  return storage;
}

uint64_t CountHeldEvents(const MasterMachine& machine) {
  uint64_t events = 0;
  machine.ForEachShard([&](const Shard& shard) {
    for (const auto& [target, queue] : shard.events().queues()) events += queue.events.size();
    for (const auto& [number, state] : shard.stored_events().states()) {
      if (!state.keys().removed()) events += state.events();
    }
  });
  return events;
}

}  // namespace ballast::master
