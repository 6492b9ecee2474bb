// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"

// Decides when a periodic job needs attention. Pure, except for ListJobs.

namespace ballast {

struct JobState {
  JobOptions options;
  uint64_t runs = 0;
  uint64_t failures = 0;
  std::optional<absl::Time> last_success = {};
  std::optional<SteadyTime> last_progress = {};  // of the current run; none between runs

  // Since the last success. definite_failures <= consecutive_failures.
  uint64_t consecutive_failures = 0;
  uint64_t definite_failures = 0;  // those that an outage or an election does not explain
  SteadyTime first_failure = {};
  SteadyTime last_failure = {};
  absl::Status error = {};
  bool has_own_finding = false;
  int finding = 0;
};

struct JobProblem {
  std::string text;
  std::string remedy;
  int finding = 0;  // as in JobResult; 0: JOB_FAILING

  bool operator==(const JobProblem&) const = default;
};

// Records the end of a run, and returns the pause before the next.
absl::Duration ApplyJobResult(const JobResult& result, SteadyTime now, absl::Time wall_now,
                              JobState& state);

// Whether it keeps failing or hangs.
bool IsJobFailing(const JobState& state, SteadyTime now);

// One for each name of a failing job, unless a more specific finding reports the failure.
std::vector<JobProblem> AssessJobs(const std::vector<JobState>& jobs, SteadyTime now);

// The started jobs of this process. Several may share a name. Thread-safe; never waits for a run.
std::vector<JobState> ListJobs();

}  // namespace ballast
