// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <prometheus/metric_family.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"

namespace ballast::metrics {

using Labels = std::vector<prometheus::ClientMetric::Label>;

// The values of one collection, grouped by metric. docs/reference/metrics.md lists every metric.
// Label values must be UTF-8; pass anything else through PrintableText. Not thread-safe.
class Samples {
 public:
  // Every later Gauge and Counter gets these labels before its own.
  void SetCommonLabels(Labels labels) { common_ = std::move(labels); }

  template <typename Number>
  void Gauge(absl::string_view name, absl::string_view help, Number value,
             const Labels& labels = {}) {
    Append(prometheus::MetricType::Gauge, name, help, labels).gauge.value =
        static_cast<double>(value);
  }
  template <typename Number>
  void Counter(absl::string_view name, absl::string_view help, Number value,
               const Labels& labels = {}) {
    Append(prometheus::MetricType::Counter, name, help, labels).counter.value =
        static_cast<double>(value);
  }
  // Adds the series of these families, as they are.
  void Merge(const std::vector<prometheus::MetricFamily>& families);

  // One element per name, none of them empty.
  const std::vector<prometheus::MetricFamily>& families() const& { return families_; }
  std::vector<prometheus::MetricFamily> families() && { return std::move(families_); }

 private:
  prometheus::MetricFamily& FamilyOf(prometheus::MetricType type, absl::string_view name,
                                     absl::string_view help);
  prometheus::ClientMetric& Append(prometheus::MetricType type, absl::string_view name,
                                   absl::string_view help, const Labels& labels);

  Labels common_;
  std::vector<prometheus::MetricFamily> families_;
};

// Metrics whose measurement can block. A job measures them when a scrape asks, for at most a small
// part of the time. A failed measurement has no samples. Thread-safe.
class Sampler {
 public:
  Sampler(std::string job_name, std::function<absl::Status(Samples&)> measure);

  // Starts a measurement if one is due, and waits at most `timeout` for a running one.
  void Refresh(absl::Duration timeout);
  // Adds the samples of the last finished measurement.
  void AddTo(Samples& samples);
  // As PeriodicJob::Stop.
  void Stop() { job_.Stop(); }

 private:
  JobResult Run();

  const std::function<absl::Status(Samples&)> measure_;
  absl::Mutex mu_;
  SteadyCondition finished_;
  std::optional<SteadyTime> due_ ABSL_GUARDED_BY(mu_);  // absent while a measurement runs
  Samples latest_ ABSL_GUARDED_BY(mu_);
  PeriodicJob job_;
};

// All metrics of this process in Prometheus's text format. Thread-safe. Blocks for at most
// kCollectTimeout, so it must not run on an executor that has a Source.
std::string RenderText();

// `certificate` says which one it is: "node" or "s3".
inline void AddCertificateExpiry(Samples& samples, const std::string& certificate,
                                 absl::Time expires) {
  samples.Gauge("ballast_certificate_expiry_timestamp_seconds",
                "When the certificate in use expires, in Unix time.", absl::ToUnixSeconds(expires),
                {{"certificate", certificate}});
}

// How long a scrape waits for all executors together.
inline constexpr absl::Duration kCollectTimeout = absl::Milliseconds(500);

// Adds a function to the metrics of this process, for as long as this object lives. The function
// reads existing state at scrape time. It must not block, and its cost must not grow with the number
// of objects or chunks.
//
// Lifetime: the destructor waits for a running call, and none starts after it.
class Source {
 public:
  using Collect = std::function<void(Samples&)>;

  // `collect` runs on the thread of a scrape.
  explicit Source(Collect collect);
  // `collect` runs on `executor`, which outlives this object. If that does not happen in time, the
  // scrape omits its samples and reports ballast_collector_success{collector=name} as 0. At most one
  // task is queued, however many scrapes there are. Several sources may share a name.
  Source(std::string name, Executor& executor, Collect collect);
  ~Source();
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  class Entry;

 private:
  const std::shared_ptr<Entry> entry_;
};

// The samples of all sources. Thread-safe.
std::vector<prometheus::MetricFamily> CollectAll(absl::Duration timeout = kCollectTimeout);

}  // namespace ballast::metrics
