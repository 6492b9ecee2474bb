// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/delivery_round.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>

namespace ballast::s3 {

DeliveryRound::DeliveryRound(std::vector<v1::Event> events, bool records_failures)
    : events_(std::move(events)), records_failures_(records_failures) {
  // Oldest first, so that a slow receiver starves no shard. A shard keeps its order even if its leader's
  // clock went back.
  std::multimap<uint64_t, const v1::Event*> by_time;
  std::map<uint32_t, uint64_t> latest_ms;
  for (const v1::Event& event : events_) {
    uint64_t& unix_ms = latest_ms[event.shard()];
    unix_ms = std::max(unix_ms, event.unix_ms());
    by_time.emplace(unix_ms, &event);
  }
  for (const auto& [unix_ms, event] : by_time) waiting_.push_back(event);
}

void DeliveryRound::StartAt(uint64_t position) {
  if (waiting_.empty()) return;
  const auto skipped = static_cast<std::ptrdiff_t>(position % waiting_.size());
  std::rotate(waiting_.begin(), std::next(waiting_.begin(), skipped), waiting_.end());
}

const v1::Event* DeliveryRound::Next(absl::Duration elapsed) {
  if (unavailable_ || in_flight_ == kInFlightMax || elapsed >= kStartsWithin) return nullptr;
  const auto next = std::find_if(waiting_.begin(), waiting_.end(), [this](const v1::Event* event) {
    return !blocked_keys_.contains(event->key());
  });
  if (next == waiting_.end()) return nullptr;
  const v1::Event* const event = *next;
  waiting_.erase(next);
  blocked_keys_.insert(event->key());
  ++in_flight_;
  return event;
}

void DeliveryRound::OnResponse(const v1::Event& event, int http_status) {
  --in_flight_;
  if (AcceptsEvent(http_status)) {
    delivered_.push_back(&event);
    blocked_keys_.erase(event.key());
    return;
  }
  if (records_failures_) failed_.push_back(&event);
  if (http_status == 0 || http_status == 429 ||
      (!records_failures_ && http_status >= 502 && http_status <= 504)) {
    unavailable_ = true;
  }
}

absl::Duration DeliveryBackoff(int failed_rounds) {
  return std::min(absl::Milliseconds(250) * (1 << std::clamp(failed_rounds - 1, 0, 10)),
                  absl::Seconds(30));
}

}  // namespace ballast::s3
