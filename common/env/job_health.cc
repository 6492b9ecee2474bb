// SPDX-License-Identifier: Apache-2.0
#include "common/env/job_health.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"

namespace ballast {
namespace {

constexpr absl::Duration kJobRetryPauseMax = absl::Minutes(1);
constexpr absl::Duration kJobOutageMax = absl::Minutes(2);
constexpr uint64_t kJobFailuresMin = 3;
constexpr uint64_t kJobDefiniteFailuresMax = 60;
constexpr size_t kJobErrorBytesMax = 300;
constexpr size_t kServiceErrorBytesMax = 1000;

bool MayBeOutage(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsCancelled(status) || absl::IsAborted(status) || absl::IsInternal(status) ||
         absl::IsUnknown(status) || absl::IsResourceExhausted(status);
}

bool JobHangs(const JobState& state, SteadyTime now) {
  return state.last_progress.has_value() && now - *state.last_progress >= state.options.timeout;
}

}  // namespace

absl::Duration ApplyJobResult(const JobResult& result, SteadyTime now, absl::Time wall_now,
                              JobState& state) {
  state.last_progress.reset();
  // During a rolling upgrade, older servers lack the methods of newer jobs.
  if (result.skipped || absl::IsUnimplemented(result.status)) {
    return result.pause.value_or(state.options.interval);
  }
  ++state.runs;
  state.error = result.status;
  state.has_own_finding = result.has_own_finding;
  state.finding = result.status.ok() ? 0 : result.finding;
  if (result.status.ok()) {
    state.last_success = wall_now;
    state.consecutive_failures = state.definite_failures = 0;
    return result.pause.value_or(state.options.interval);
  }
  ++state.failures;
  if (state.consecutive_failures++ == 0) state.first_failure = now;
  state.last_failure = now;
  if (!MayBeOutage(result.status)) ++state.definite_failures;
  return result.pause.value_or(std::min(state.options.interval, kJobRetryPauseMax));
}

bool IsJobFailing(const JobState& state, SteadyTime now) {
  return JobHangs(state, now) || state.definite_failures >= kJobDefiniteFailuresMax ||
         (state.consecutive_failures >= kJobFailuresMin &&
          state.last_failure - state.first_failure >= kJobOutageMax);
}

std::vector<JobProblem> AssessJobs(const std::vector<JobState>& jobs, SteadyTime now) {
  std::vector<JobProblem> problems;
  std::set<std::string> named;
  for (const JobState& job : jobs) {
    const bool hangs = JobHangs(job, now);
    if (job.finding != 0 && !hangs) {
      problems.push_back({PrintableText(job.error.message().substr(0, kServiceErrorBytesMax)),
                          job.options.remedy, job.finding});
      continue;
    }
    if (!IsJobFailing(job, now) || (job.has_own_finding && !hangs)) continue;
    if (!named.insert(job.options.name).second) continue;
    const std::string subject = absl::StrCat(
        "the background job ", job.options.name, " (last success: ",
        job.last_success.has_value()
            ? absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", *job.last_success, absl::UTCTimeZone())
            : "none since the start",
        ")");
    if (hangs) {
      problems.push_back({absl::StrCat(subject, " has made no progress for more than ",
                                       absl::FormatDuration(job.options.timeout)),
                          "check for a hung disk or mount, then restart the process"});
    } else {
      problems.push_back(
          {absl::StrCat(subject, " keeps failing: ",
                        PrintableText(job.error.message().substr(0, kJobErrorBytesMax))),
           job.options.remedy.empty() ? "correct the cause, and it is tried again"
                                      : job.options.remedy});
    }
  }
  return problems;
}

}  // namespace ballast
