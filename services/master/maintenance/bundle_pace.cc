// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/bundle_pace.h"

#include <algorithm>

namespace ballast::master {
namespace {

// A leaky bucket: each request adds this much, and clients are busy while it holds more than kBusyLevel.
constexpr absl::Duration kBusyPerRequest = absl::Milliseconds(200);
constexpr absl::Duration kBusyLevel = absl::Seconds(1);
constexpr uint64_t kCountedRequestsMax = 1 << 20;
constexpr absl::Duration kBundleBatchTime = absl::Milliseconds(250);
constexpr absl::Duration kBundleBatchTimeMax = absl::Seconds(1);  // what takes longer is waiting
constexpr int kPausePerBundleBatch = 15;

}  // namespace

void BundlePace::OnRequests(uint64_t count, absl::Duration report_interval, SteadyTime now) {
  const SteadyTime filled =
      std::max(busy_until_, now) +
      kBusyPerRequest * static_cast<int64_t>(std::min(count, kCountedRequestsMax));
  busy_until_ = std::max(busy_until_, std::min(filled, now + report_interval + 2 * kBusyLevel));
}

size_t BundlePace::Allowance(size_t in_flight, bool hurries, SteadyTime now) {
  const size_t unused = kInFlightMax - std::min(in_flight, kInFlightMax);
  if (hurries || busy_until_ - now <= kBusyLevel) {
    batch_began_.reset();
    return unused;
  }
  if (batch_began_.has_value()) {
    const absl::Duration taken = std::min(now - *batch_began_, kBundleBatchTimeMax);
    if (in_flight > 0 && taken < kBundleBatchTimeMax) return 0;
    batch_began_.reset();
    next_batch_ = now + taken * kPausePerBundleBatch;
    batch_size_ = std::clamp<size_t>(taken < kBundleBatchTime ? batch_size_ * 2 : batch_size_ / 2,
                                     2, kInFlightMax);
  }
  return now < next_batch_ ? 0 : std::min(unused, batch_size_);
}

}  // namespace ballast::master
