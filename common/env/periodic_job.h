// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"

namespace ballast {

struct JobOptions {
  std::string name;         // snake_case; docs/reference/metrics.md lists every job
  absl::Duration interval;  // from the end of a run to the next; at most a minute after a failure
  absl::Duration first_delay = absl::ZeroDuration();
  // A run counts as hung after this long without NoteProgress. It is not interrupted.
  absl::Duration timeout = absl::Minutes(10);
  std::string remedy = "";  // of the finding; empty: general advice
};

// The outcome of one run. Most jobs simply return a status.
struct JobResult {
  JobResult(absl::Status status_in, std::optional<absl::Duration> pause_in = std::nullopt)
      : status(std::move(status_in)), pause(pause_in) {}

  absl::Status status;
  std::optional<absl::Duration> pause;  // replaces the next interval; infinite: until Wake
  bool has_own_finding = false;         // so the failure counts only in the metrics
  bool skipped = false;                 // nothing was due: neither a success nor a failure
  // A v1::Finding::Code, for the failure of an outside service: its message is that finding at once.
  int finding = 0;
};

// Runs a function repeatedly on a thread of its own, so that a job that hangs delays no other. From Start
// until Stop the job has metrics, and a finding while it keeps failing or hangs (job_health.h).
//
// Concurrency: thread-safe, but Start and Stop must not overlap or be called by the job.
// Lifetime: the destructor stops it, so declare it after what the function uses.
class PeriodicJob {
 public:
  PeriodicJob();
  ~PeriodicJob();
  PeriodicJob(const PeriodicJob&) = delete;
  PeriodicJob& operator=(const PeriodicJob&) = delete;

  // At most once. Throws std::system_error, like std::thread, if the process may have no more threads.
  void Start(JobOptions options, std::function<JobResult()> run);
  // Waits for the current run, whose calls the owner should cancel first. Idempotent.
  void Stop();

  // The following do nothing before Start and after Stop.
  // Ends the current or next pause.
  void Wake();
  // Runs `task` on the job's thread, between two runs.
  void Post(Task task);
  // Restarts the timeout of the current run.
  void NoteProgress();

 private:
  class Runner;
  const std::unique_ptr<Runner> runner_;
};

// Decides when a periodic job needs attention. Pure, except for ListJobs.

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
