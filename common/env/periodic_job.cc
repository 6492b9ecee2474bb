// SPDX-License-Identifier: Apache-2.0
#include "common/env/periodic_job.h"

#include <list>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/env/job_health.h"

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

}  // namespace ballast
