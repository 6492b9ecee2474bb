// SPDX-License-Identifier: Apache-2.0
#include "common/env/congestion.h"

#include <atomic>
#include <cstdint>

#include "common/env/clock.h"

namespace ballast {
namespace {

constexpr absl::Duration kCongestedDelay = absl::Milliseconds(100);
constexpr absl::Duration kCongestionMemory = absl::Seconds(1);

std::atomic<int64_t> congested_until_ms{0};  // since the clock's origin

}  // namespace

void NoteQueueDelay(absl::Duration delay) {
  if (delay < kCongestedDelay) return;
  congested_until_ms =
      absl::ToInt64Milliseconds(RealClock().SteadyNow().SinceOrigin() + kCongestionMemory);
}

bool IsProcessCongested() {
  return RealClock().SteadyNow().SinceOrigin() < absl::Milliseconds(congested_until_ms.load());
}

}  // namespace ballast
