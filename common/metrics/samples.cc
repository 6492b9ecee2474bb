// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/samples.h"

#include "common/base/check.h"

namespace ballast::metrics {

void Samples::Merge(const std::vector<prometheus::MetricFamily>& families) {
  for (const prometheus::MetricFamily& family : families) {
    if (family.metric.empty()) continue;
    auto& series = FamilyOf(family.type, family.name, family.help).metric;
    series.insert(series.end(), family.metric.begin(), family.metric.end());
  }
}

prometheus::MetricFamily& Samples::FamilyOf(prometheus::MetricType type, absl::string_view name,
                                            absl::string_view help) {
  for (prometheus::MetricFamily& family : families_) {
    if (family.name == name) {
      CHECK(family.type == type) << name;
      return family;
    }
  }
  families_.push_back({std::string(name), std::string(help), type, {}});
  return families_.back();
}

prometheus::ClientMetric& Samples::Append(prometheus::MetricType type, absl::string_view name,
                                          absl::string_view help, const Labels& labels) {
  prometheus::ClientMetric& series = FamilyOf(type, name, help).metric.emplace_back();
  series.label = common_;
  series.label.insert(series.label.end(), labels.begin(), labels.end());
  return series;
}

}  // namespace ballast::metrics
