// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/broker_round.h"

#include <algorithm>
#include <string_view>
#include <unordered_set>

#include "common/types/events.h"
#include "gateway/s3/notify/delivery_round.h"

namespace ballast::s3 {

const BrokerRound::Events& BrokerRound::NextBatch(absl::Duration elapsed) {
  batch_.clear();
  if (unavailable_ || elapsed >= DeliveryRound::kStartsWithin) return batch_;
  std::unordered_set<std::string_view> blocked;
  for (const v1::Event* event : failed_) blocked.insert(event->key());
  Events later;
  for (const v1::Event* event : waiting_) {
    const bool is_next = IsAddedEventType(event->type()) || blocked.insert(event->key()).second;
    (is_next ? batch_ : later).push_back(event);
  }
  if (const auto position = std::exchange(first_, std::nullopt);
      position.has_value() && !batch_.empty()) {
    batch_ = Events{batch_[*position % batch_.size()]};
    std::erase(waiting_, batch_.front());
  } else {
    waiting_ = std::move(later);
  }
  return batch_;
}

void BrokerRound::OnResults(absl::Span<const absl::Status> results) {
  for (size_t i = 0; i < batch_.size(); ++i) {
    const absl::Status& result = results.at(i);
    (result.ok() ? delivered_ : failed_).push_back(batch_[i]);
    error_.Update(result);
    unavailable_ |= !result.ok() && !absl::IsInvalidArgument(result) && !absl::IsAborted(result);
  }
}

BrokerRound::Events BrokerRound::FailuresToRecord(bool retries, bool is_news) const {
  if (!IsOutage()) return failed_;
  if (!retries) return {failed_.front()};
  if (!is_news) return {};
  Events all = failed_;
  all.insert(all.end(), waiting_.begin(), waiting_.end());
  return all;
}

absl::Duration BrokerPause(int events, int failed_rounds) {
  // A round costs the masters a write to their log, so a worker that keeps up lets events accumulate.
  // The count is what a fetch returns of a single key.
  constexpr int kFewEvents = 64;
  if (failed_rounds > 0) return std::min(DeliveryBackoff(failed_rounds), absl::Seconds(4));
  return events < kFewEvents ? absl::Milliseconds(50) : absl::ZeroDuration();
}

}  // namespace ballast::s3
