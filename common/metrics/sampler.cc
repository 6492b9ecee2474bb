// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/sampler.h"

#include <algorithm>
#include <utility>

#include "common/env/clock.h"

namespace ballast::metrics {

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

}  // namespace ballast::metrics
