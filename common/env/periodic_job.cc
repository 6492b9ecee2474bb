// SPDX-License-Identifier: Apache-2.0
#include "common/env/periodic_job.h"

#include <algorithm>
#include <list>
#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/env/clock.h"

namespace ballast {
namespace {

struct JobTable {
  absl::Mutex mu;
  std::list<JobState> states ABSL_GUARDED_BY(mu);
};

// Never destroyed, because jobs may run while the process exits.
JobTable& ProcessJobs() {
  static auto* const table = new JobTable;
  return *table;
}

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

std::vector<JobState> ListJobs() {
  JobTable& table = ProcessJobs();
  const absl::MutexLock lock(&table.mu);
  return {table.states.begin(), table.states.end()};
}

class PeriodicJob::Runner {
 public:
  void Start(JobOptions options, std::function<JobResult()> run) {
    CHECK(run_ == nullptr) << "a job starts only once";
    run_ = std::move(run);
    std::unique_ptr<Executor> executor = MakeThreadExecutor(options.name);
    const absl::MutexLock lock(&table_.mu);
    executor_ = std::move(executor);
    state_ = table_.states.insert(table_.states.end(), JobState{.options = std::move(options)});
    Schedule(state_->options.first_delay);
  }

  void Stop() {
    std::unique_ptr<Executor> executor;  // waits for the run after the lock is released
    const absl::MutexLock lock(&table_.mu);
    executor.swap(executor_);
    if (executor != nullptr) table_.states.erase(state_);
  }

  void Wake() {
    const absl::MutexLock lock(&table_.mu);
    if (executor_ != nullptr && !std::exchange(woken_, true)) executor_->Post([this] { Run(); });
  }

  void Post(Task task) {
    const absl::MutexLock lock(&table_.mu);
    if (executor_ == nullptr) return;
    executor_->Post([this, task = std::move(task)]() mutable {
      SetProgress(RealClock().SteadyNow());
      task();
      SetProgress(std::nullopt);
    });
  }

  void NoteProgress() {
    const absl::MutexLock lock(&table_.mu);
    if (executor_ != nullptr && state_->last_progress.has_value()) {
      state_->last_progress = RealClock().SteadyNow();
    }
  }

 private:
  void SetProgress(std::optional<SteadyTime> progress) {
    const absl::MutexLock lock(&table_.mu);
    if (executor_ != nullptr) state_->last_progress = progress;
  }

  void Schedule(absl::Duration pause) ABSL_EXCLUSIVE_LOCKS_REQUIRED(table_.mu) {
    if (pause != absl::InfiniteDuration()) timer_ = executor_->RunAfter(pause, [this] { Run(); });
  }

  void Run() {
    {
      const absl::MutexLock lock(&table_.mu);
      if (executor_ == nullptr) return;
      executor_->Cancel(timer_);
      woken_ = false;
      state_->last_progress = RealClock().SteadyNow();
    }
    const JobResult result = run_();
    const absl::MutexLock lock(&table_.mu);
    if (executor_ == nullptr) return;
    Schedule(ApplyJobResult(result, RealClock().SteadyNow(), RealClock().WallNow(), *state_));
  }

  JobTable& table_ = ProcessJobs();
  std::function<JobResult()> run_;
  std::unique_ptr<Executor> executor_ ABSL_GUARDED_BY(table_.mu);   // from Start until Stop
  std::list<JobState>::iterator state_ ABSL_GUARDED_BY(table_.mu);  // valid with executor_
  Executor::TimerId timer_ ABSL_GUARDED_BY(table_.mu) = 0;
  bool woken_ ABSL_GUARDED_BY(table_.mu) = false;
};

PeriodicJob::PeriodicJob() : runner_(std::make_unique<Runner>()) {}
PeriodicJob::~PeriodicJob() { Stop(); }

void PeriodicJob::Start(JobOptions options, std::function<JobResult()> run) {
  runner_->Start(std::move(options), std::move(run));
}
void PeriodicJob::Stop() { runner_->Stop(); }
void PeriodicJob::Wake() { runner_->Wake(); }
void PeriodicJob::Post(Task task) { runner_->Post(std::move(task)); }
void PeriodicJob::NoteProgress() { runner_->NoteProgress(); }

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
