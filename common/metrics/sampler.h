// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "common/metrics/samples.h"

namespace ballast::metrics {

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

}  // namespace ballast::metrics
