// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/job_metrics.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

namespace ballast::metrics {

void AddJobMetrics(const std::vector<JobState>& jobs, SteadyTime now, Samples& samples) {
  struct Series {
    uint64_t runs = 0;
    uint64_t failures = 0;
    absl::Time last_success = absl::InfiniteFuture();
    bool failing = false;
  };
  std::map<std::string, Series> by_name;
  for (const JobState& job : jobs) {
    Series& series = by_name[job.options.name];
    series.runs += job.runs;
    series.failures += job.failures;
    series.last_success =
        std::min(series.last_success, job.last_success.value_or(absl::UnixEpoch()));
    series.failing |= IsJobFailing(job, now);
  }
  for (const auto& [name, series] : by_name) {
    const Labels labels = {{"name", name}};  // Prometheus itself sets "job"
    samples.Counter("ballast_job_runs_total", "Finished runs of a background job.", series.runs,
                    labels);
    samples.Counter("ballast_job_failures_total", "Runs that failed.", series.failures, labels);
    samples.Gauge("ballast_job_last_success_timestamp_seconds",
                  "Unix time of the last successful run; 0 if there was none since the start.",
                  absl::ToDoubleSeconds(series.last_success - absl::UnixEpoch()), labels);
    samples.Gauge("ballast_job_failing", "1 while the job keeps failing or hangs.", series.failing,
                  labels);
  }
}

}  // namespace ballast::metrics
