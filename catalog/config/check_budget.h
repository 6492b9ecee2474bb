// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/base/byte_units.h"

namespace ballast::s3 {

// What the background check may use at a destination in each interval.
struct CheckBudget {
  uint64_t interval_ms = 86'400'000;  // 0: no check
  uint64_t requests = 2000;
  uint64_t bytes = MiB(256);  // of objects

  bool operator==(const CheckBudget&) const = default;
};

}  // namespace ballast::s3
