// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/change_feed.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/types/error.h"

namespace ballast::master {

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
