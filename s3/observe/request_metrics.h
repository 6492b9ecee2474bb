// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/call_once.h"
#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/metrics/samples.h"
#include "s3/observe/request_record.h"

namespace ballast::s3 {

// Counts S3 requests for the metrics of this process; the console's own actions are left out.
// Clients cannot choose a label value, so the number of series is bounded. A series appears with its
// first request; later ones allocate nothing. Thread-safe.
class RequestMetrics final : public RequestObserver {
 public:
  // Operations other than these count as "Unknown".
  explicit RequestMetrics(const std::vector<absl::string_view>& operations);

  void OnRequest(const RequestRecord& record) override;

 private:
  // Any other status counts as 0: no response was sent.
  static constexpr int kStatusMin = 100;
  static constexpr int kStatusMax = 599;

  struct Series {
    prometheus::Histogram& duration;
    prometheus::Counter& received_bytes;
    prometheus::Counter& sent_bytes;
    std::array<std::atomic<prometheus::Counter*>, kStatusMax + 1> requests_by_status = {};
  };
  struct LazySeries {
    absl::once_flag once;
    std::unique_ptr<Series> series;
  };

  std::unique_ptr<Series> MakeSeries(const std::string& operation);

  prometheus::Registry registry_;
  prometheus::Family<prometheus::Counter>& requests_;
  prometheus::Family<prometheus::Histogram>& durations_;
  prometheus::Family<prometheus::Counter>& received_bytes_;
  prometheus::Family<prometheus::Counter>& sent_bytes_;
  absl::flat_hash_map<std::string, std::unique_ptr<LazySeries>> operations_;  // the keys are fixed
  const metrics::Source source_;
};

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
