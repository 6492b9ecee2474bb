// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/call_once.h"
#include "absl/container/flat_hash_map.h"
#include "common/metrics/source.h"
#include "gateway/s3/observe/request_record.h"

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

}  // namespace ballast::s3
