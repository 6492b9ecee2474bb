// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace ballast::chunkserver {

// Limits a background walk to a share of a disk's seeks while clients use the disk.
//
// A walk has one request in flight, so the time that a step takes is what its seeks cost: 8 ms each on a hard
// disk, next to nothing on an SSD. The time includes waiting behind clients, so a busier disk gives the walk
// fewer seeks. Concurrency: none. Pure.
class SeekBudget {
 public:
  // A pause is never longer, so that a disk that hung once does not stop the walk.
  static constexpr absl::Duration kPauseMax = absl::Seconds(5);

  // The walk gets one in `parts` of the disk's time.
  explicit SeekBudget(int parts) : parts_(parts) {}

  // The pause after a step that took `busy`. `requests`: a count of all reads and writes of the disk's
  // chunks so far. There is no pause if that has not changed since the previous step.
  absl::Duration PauseAfter(absl::Duration busy, uint64_t requests);

 private:
  const int parts_;
  uint64_t requests_ = 0;
};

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
