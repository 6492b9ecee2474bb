// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/event_delivery.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "common/types/objects/events.h"
#include "services/master/metadata/events/event_calls.h"

namespace ballast::master {

static_assert(kReservationKeptAcrossTerms < kReservationHandover &&
              kReservationKeptInTerm < EventReservations::kDuration);

TargetReservations::TargetReservations(const MasterMachine& machine, RaftTerm term, SteadyTime now)
    : machine_(machine), term_(term) {
  machine_.ForEachServedShard([&](const Shard& shard) { Withhold(shard, now); });
  // Another caller would get no keys, but would make the holder give up its transfers.
  for (auto& [target, handover] : handovers_) handover.reserved_until = now + kReservationHandover;
}

void TargetReservations::OnShardReplaced(ShardId id, SteadyTime now) {
  const Shard* const shard = machine_.FindShard(id);
  if (shard != nullptr && shard->owned()) Withhold(*shard, now);
}

// A key stays pending while somebody works on it.
void TargetReservations::Withhold(const Shard& shard, SteadyTime now) {
  for (const auto& [target, state] : shard.targets()) {
    if (state.keys() != 0)
      handovers_[target].withheld_until[shard.id()] = now + kReservationHandover;
  }
}

void TargetReservations::Fetch(const v1::FetchPendingKeysRequest& request, SteadyTime now,
                               uint64_t unix_ms, v1::FetchPendingKeysResponse& response) {
  const std::string target = absl::StrCat(request.target());
  if (request.releases()) return held_.Release(target, request.caller());
  if (request.caller() == 0) return ReadPendingKeys(machine_, request, unix_ms, response);
  std::set<ShardId> withheld;
  if (const auto found = handovers_.find(request.target()); found != handovers_.end()) {
    if (now < found->second.reserved_until && !request.renews()) return;
    for (const auto& [shard, until] : found->second.withheld_until) {
      if (now < until) withheld.insert(shard);
    }
    if (withheld.empty()) handovers_.erase(found);
  }
  if (!held_.Reserve(target, request.caller(), now)) return;
  response.set_reserved(true);
  response.set_term(term_.value());
  response.mutable_tenures()->Resize(static_cast<int>(machine_.shard_count()), 0);
  machine_.ForEachServedShard([&response](const Shard& shard) {
    response.set_tenures(static_cast<int>(shard.id().value()),
                         shard.acquired_version().value() + 1);
  });
  ReadPendingKeys(machine_, request, unix_ms, response, withheld);
}

bool ChangeFeed::Wants(absl::string_view key) const {
  return absl::c_any_of(
      watchers_, [key](const auto& one) { return absl::StartsWith(key, one.second.prefix); });
}

void ChangeFeed::Add(const v1::Event& event) {
  for (auto& [caller, watcher] : watchers_) {
    if (!absl::StartsWith(event.key(), watcher.prefix)) continue;
    watcher.bytes += watcher.waiting.emplace_back(event).ByteSizeLong();
  }
  std::erase_if(watchers_, [](const auto& one) { return one.second.bytes > kWaitingBytesMax; });
}

absl::Status ChangeFeed::Fetch(const v1::FetchEventsRequest& request, SteadyTime now,
                               v1::FetchEventsResponse& response) {
  const v1::FetchEventsRequest::Watch& watch = request.watch();
  std::erase_if(watchers_, [&](const auto& one) {
    return now - one.second.fetched_at >= kIdleMax ||
           (watch.ends() && one.first == request.caller());
  });
  if (!watchers_.contains(request.caller())) {
    if (watch.has_position() || watch.ends()) return absl::OkStatus();
    if (watchers_.size() >= kWatchersMax)
      return MakeError(v1::REASON_OVERLOADED, "too many watchers");
    watchers_[request.caller()].prefix = watch.prefix();
  }
  Watcher& watcher = watchers_[request.caller()];
  watcher.fetched_at = now;
  for (; watcher.position < watch.position() && !watcher.waiting.empty(); ++watcher.position) {
    watcher.bytes -= watcher.waiting.front().ByteSizeLong();
    watcher.waiting.pop_front();
  }
  for (const v1::Event& event : watcher.waiting) *response.add_events() = event;
  response.set_watch_position(watcher.position + watcher.waiting.size());
  return absl::OkStatus();
}

}  // namespace ballast::master
