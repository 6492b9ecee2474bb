// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/seek_budget.h"

#include <algorithm>
#include <utility>

namespace ballast::chunkserver {

absl::Duration SeekBudget::PauseAfter(absl::Duration busy, uint64_t requests) {
  if (std::exchange(requests_, requests) == requests) return absl::ZeroDuration();
  return std::min(busy * (parts_ - 1), kPauseMax);
}

}  // namespace ballast::chunkserver
