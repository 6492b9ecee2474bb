// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/traffic_history.h"

#include <algorithm>
#include <cmath>

namespace ballast::s3 {
namespace {

constexpr double kBinsPerDoubling = 4;

}  // namespace

void TrafficHistory::OnRequest(const RequestRecord& record) {
  if (record.administrative || record.operation == "Health") return;
  const int64_t number = absl::ToUnixSeconds(record.begun + record.elapsed) / kIntervalSeconds;
  const double microseconds = std::max(1.0, absl::ToDoubleMicroseconds(record.elapsed));
  const size_t bin =
      std::min(kBins - 1, static_cast<size_t>(std::log2(microseconds) * kBinsPerDoubling));
  const absl::MutexLock lock(&mu_);
  Interval& interval = ring_[static_cast<size_t>(number) % ring_.size()];
  if (interval.number != number) {
    interval = Interval();
    interval.number = number;
  }
  ++interval.totals.requests;
  if (record.http_status >= 500) ++interval.totals.errors;
  interval.totals.received_bytes += record.received_bytes;
  interval.totals.sent_bytes += record.sent_bytes;
  ++interval.latencies[bin];
}

double TrafficHistory::PercentileMs(const Interval& interval, double fraction) {
  const double rank = fraction * static_cast<double>(interval.totals.requests);
  size_t bin = 0;
  for (double seen = interval.latencies[0]; seen < rank && bin + 1 < kBins;) {
    seen += interval.latencies[++bin];
  }
  return std::exp2((static_cast<double>(bin) + 0.5) / kBinsPerDoubling) / 1000;
}

std::vector<TrafficHistory::Sample> TrafficHistory::Samples(absl::Time now) const {
  const int64_t current = absl::ToUnixSeconds(now) / kIntervalSeconds;
  std::vector<Sample> samples;
  samples.reserve(kIntervals);
  const absl::MutexLock lock(&mu_);
  for (int64_t number = current - static_cast<int64_t>(kIntervals); number < current; ++number) {
    Sample& sample = samples.emplace_back();
    sample.begun = absl::FromUnixSeconds(number * kIntervalSeconds);
    const Interval& interval = ring_[static_cast<size_t>(number) % ring_.size()];
    if (interval.number != number || interval.totals.requests == 0) continue;
    sample.totals = interval.totals;
    sample.p50_ms = PercentileMs(interval, 0.5);
    sample.p99_ms = PercentileMs(interval, 0.99);
  }
  return samples;
}

}  // namespace ballast::s3
