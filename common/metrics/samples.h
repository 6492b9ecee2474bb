// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <prometheus/metric_family.h>

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace ballast::metrics {

using Labels = std::vector<prometheus::ClientMetric::Label>;

// The values of one collection, grouped by metric. docs/operations/monitoring.md lists every metric.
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

}  // namespace ballast::metrics
