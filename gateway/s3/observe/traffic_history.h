// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "gateway/s3/observe/request_record.h"

namespace ballast::s3 {

// The recent S3 traffic of one endpoint, for the console's charts. A request counts in the interval in
// which it ends; health checks and administrative actions do not count. Thread-safe, of constant size.
class TrafficHistory final : public RequestObserver {
 public:
  static constexpr int64_t kIntervalSeconds = 5;
  static constexpr size_t kIntervals = 180;

  struct Totals {
    uint64_t requests = 0;
    uint64_t errors = 0;  // with a status of 500 or more
    uint64_t received_bytes = 0;
    uint64_t sent_bytes = 0;
  };
  struct Sample {
    absl::Time begun;
    Totals totals;
    // Within 10 %. Absent without requests.
    std::optional<double> p50_ms;
    std::optional<double> p99_ms;
  };

  void OnRequest(const RequestRecord& record) override;
  // The last kIntervals intervals that have ended at `now`, oldest first.
  std::vector<Sample> Samples(absl::Time now) const;

 private:
  // Bin b counts latencies from 2^(b/4) to 2^((b+1)/4) microseconds.
  static constexpr size_t kBins = 128;

  struct Interval {
    int64_t number = -1;  // since the Unix epoch
    Totals totals;
    std::array<uint32_t, kBins> latencies = {};
  };

  static double PercentileMs(const Interval& interval, double fraction);

  mutable absl::Mutex mu_;
  // One more than is reported, for the interval in progress.
  std::array<Interval, kIntervals + 1> ring_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
