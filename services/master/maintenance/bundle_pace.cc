// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/bundle_pace.h"

#include <algorithm>
#include <utility>

namespace ballast::master {
namespace {

constexpr double kRequestRateSeconds = 5;  // of the moving average
constexpr double kIdleRequestsPerSecond = 2;
// The reads, writes and deletes of one bundle, as client requests.
constexpr double kRequestsPerBundle = 8;
// From this share of the store's speed on, clients get the longest pauses.
constexpr double kBusyLoad = 0.3;
constexpr double kPausePerBundleBatchMax = 15;
constexpr absl::Duration kBundleBatchTime = absl::Milliseconds(250);
constexpr absl::Duration kBundleBatchTimeMax = absl::Seconds(1);  // what takes longer is waiting

}  // namespace

void BundlePace::OnRequests(uint64_t count, SteadyTime next_by) {
  uncounted_ += count;
  clients_until_ = std::max(clients_until_, next_by);
}

void BundlePace::Tick(SteadyTime now) {
  const double seconds = absl::ToDoubleSeconds(now - std::exchange(counted_at_, now));
  requests_per_second_ = (requests_per_second_ * kRequestRateSeconds +
                          static_cast<double>(std::exchange(uncounted_, 0))) /
                         (kRequestRateSeconds + seconds);
}

size_t BundlePace::Allowance(size_t in_flight, double yielding, SteadyTime now) {
  const size_t unused = kInFlightMax - std::min(in_flight, kInFlightMax);
  if (yielding <= 0 || now > clients_until_ || requests_per_second_ < kIdleRequestsPerSecond) {
    begun_ = 0;
    return unused;
  }
  if (begun_ > 0) {
    const absl::Duration taken = std::min(now - batch_began_, kBundleBatchTimeMax);
    if (in_flight > 0 && taken < kBundleBatchTimeMax) return 0;
    const double load = requests_per_second_ * absl::ToDoubleSeconds(taken) /
                        (kRequestsPerBundle * static_cast<double>(std::exchange(begun_, 0)));
    const double busy = std::min(load / kBusyLoad, 1.0);
    next_batch_ = now + taken * (kPausePerBundleBatchMax * busy * busy * yielding);
    batch_size_ = std::clamp<size_t>(
        taken < kBundleBatchTime ? batch_size_ * 2 : batch_size_ * 3 / 4, 4, kInFlightMax);
  }
  return now < next_batch_ ? 0 : std::min(unused, batch_size_);
}

}  // namespace ballast::master
