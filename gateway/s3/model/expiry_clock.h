// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/time/time.h"

namespace ballast::s3 {

// A larger step forward is taken for a fault of the clock, although it may have been downtime.
inline constexpr absl::Duration kClockStepMax = absl::Hours(24);

// Where the time of lifecycle rules is after `elapsed` on the steady clock. It runs a tenth faster,
// so that it makes up for downtime.
inline absl::Time AdvanceExpiryTime(absl::Time before, absl::Duration elapsed) {
  return before + elapsed + elapsed / 10;
}

// The time as of which lifecycle rules delete. It follows the wall clock backward: objects get their
// dates from that clock, and its correction must not make them look old.
inline absl::Time ChooseExpiryTime(absl::Time expected, absl::Time wall) {
  return wall - expected <= kClockStepMax ? wall : expected;
}

}  // namespace ballast::s3
