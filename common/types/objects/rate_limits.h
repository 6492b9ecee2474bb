// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "common/base/byte_units.h"

namespace ballast {

// What each S3 endpoint allows a user or a bucket. 0: unlimited.
struct RateLimits {
  uint64_t requests_per_second = 0;
  uint64_t bytes_per_second = 0;  // of uploads and downloads together

  bool any() const { return requests_per_second != 0 || bytes_per_second != 0; }
  bool operator==(const RateLimits&) const = default;
};

// INVALID_ARGUMENT if one is out of range.
inline absl::Status ValidateRateLimits(const RateLimits& limits) {
  if (limits.requests_per_second > 1'000'000'000) {
    return absl::InvalidArgumentError("a request limit must be at most 1000000000 per second");
  }
  if (limits.bytes_per_second != 0 &&
      (limits.bytes_per_second < KiB(1) || limits.bytes_per_second > TiB(1))) {
    return absl::InvalidArgumentError("a bandwidth limit must be 1 KiB to 1 TiB per second");
  }
  return absl::OkStatus();
}

}  // namespace ballast
