// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/samples.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/metrics/source.h"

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

Sampler::Sampler(std::string job_name, std::function<absl::Status(Samples&)> measure)
    : measure_(std::move(measure)), due_(RealClock().SteadyNow()) {
  job_.Start({.name = std::move(job_name),
              .interval = absl::InfiniteDuration(),
              .first_delay = absl::InfiniteDuration()},
             [this] { return Run(); });
}

void Sampler::Refresh(absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  if (due_.has_value() && !(RealClock().SteadyNow() < *due_)) {
    due_.reset();
    job_.Wake();
  }
  finished_.WaitFor(mu_, timeout, [this] {
    mu_.AssertReaderHeld();
    return due_.has_value();
  });
}

void Sampler::AddTo(Samples& samples) {
  const absl::MutexLock lock(&mu_);
  samples.Merge(latest_.families());
}

JobResult Sampler::Run() {
  constexpr int kPauseFactor = 20;
  const SteadyTime begin = RealClock().SteadyNow();
  Samples samples;
  JobResult result(measure_(samples), absl::InfiniteDuration());
  result.has_own_finding = true;  // an outage or an unreadable record
  const SteadyTime end = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  latest_ = result.status.ok() ? std::move(samples) : Samples();
  due_ = end + std::min((end - begin) * kPauseFactor, absl::Seconds(30));
  finished_.NotifyAll();
  return result;
}

std::string RenderText() { return prometheus::TextSerializer().Serialize(CollectAll()); }

}  // namespace ballast::metrics
