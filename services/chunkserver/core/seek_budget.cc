// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/seek_budget.h"

#include <algorithm>
#include <utility>

namespace ballast::chunkserver {

absl::Duration SeekBudget::PauseAfter(absl::Duration busy, uint64_t requests) {
  if (std::exchange(requests_, requests) == requests) return absl::ZeroDuration();
  return std::min(busy * (parts_ - 1), kPauseMax);
}

namespace {

constexpr int kCalmPeriodsToGrow = 3;
constexpr int kCalmPeriodsToEnd = 10;

}  // namespace

void YieldingRate::OnPeriod(bool congested, uint64_t measured) {
  if (congested) {
    calm_periods_ = 0;
    rate_ = std::max(floor_, Within(std::max(measured, floor_)) / 2);
  } else if (rate_ != 0 && ++calm_periods_ >= kCalmPeriodsToGrow) {
    rate_ = calm_periods_ < kCalmPeriodsToEnd ? 2 * rate_ : 0;
  }
}

uint64_t YieldingRate::Within(uint64_t limit) const {
  return rate_ == 0 || limit == 0 ? std::max(rate_, limit) : std::min(rate_, limit);
}

}  // namespace ballast::chunkserver
