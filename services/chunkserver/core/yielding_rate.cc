// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/yielding_rate.h"

#include <algorithm>

namespace ballast::chunkserver {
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
