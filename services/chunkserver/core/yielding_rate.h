// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace ballast::chunkserver {

// The rate of background work that yields while clients are delayed. In each congested period it falls
// to half of what was really moved, but not below a floor. From the third calm period on it doubles, and
// the tenth ends the limit. Rates are in bytes a second. Pure.
class YieldingRate {
 public:
  // Requires: floor > 0.
  explicit YieldingRate(uint64_t floor) : floor_(floor) {}

  void OnPeriod(bool congested, uint64_t measured);
  // 0: no limit.
  uint64_t rate() const { return rate_; }
  // The lower of rate() and `limit`, for which 0 also means no limit.
  uint64_t Within(uint64_t limit) const;

 private:
  uint64_t floor_;
  uint64_t rate_ = 0;
  int calm_periods_ = 0;
};

}  // namespace ballast::chunkserver
