// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/synchronization/mutex.h"
#include "client/admin/redundancy.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"

namespace ballast::standalone {

// Exports the findings and the usable space of `ballast status`. An assessment examines every
// object, so a scrape gets the previous one and starts the next in the background if that is due.
// A process that nobody scrapes assesses nothing. Lifetime: `client` must outlive it.
class HealthMetrics {
 public:
  explicit HealthMetrics(client::Client& client);
  ~HealthMetrics();

 private:
  void Collect(metrics::Samples& samples);
  JobResult Assess();

  client::Client& client_;
  client::Cancellation cancel_;
  absl::Mutex mu_;
  std::optional<client::Redundancy> latest_ ABSL_GUARDED_BY(mu_);
  std::optional<SteadyTime> due_ ABSL_GUARDED_BY(mu_);  // none: an assessment is running
  PeriodicJob job_;
  std::optional<metrics::Source> source_;
};

}  // namespace ballast::standalone
