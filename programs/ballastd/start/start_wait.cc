// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/start_wait.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/public/cancellation.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/stop_signal.h"
#include "common/env/optional_thread.h"
#include "common/rpc/retry_policy.h"
#include "common/types/error.h"
#include "programs/ballastd/process/systemd.h"
#include "programs/ballastd/process/watchdogs.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kStartRetryPause = absl::Milliseconds(200);
constexpr absl::Duration kWaitReportInterval = absl::Seconds(10);
constexpr absl::Duration kCallTimeoutMin = absl::Seconds(2);

// Repeats `attempt` while its failure is transient and `time_left` for that failure is positive.
absl::Status Retry(absl::FunctionRef<absl::Duration(const absl::Status&)> time_left,
                   absl::FunctionRef<absl::Status()> attempt) {
  client::Pacer& pacer = client::RealPacer();
  SteadyTime next_report = pacer.Now() + absl::Seconds(2);
  for (bool waited = false;; waited = true) {
    absl::Status status = attempt();
    if (waited && status.ok()) NotifyProgress("Starting");
    if (!IsRetryable(status)) return status;
    const absl::Duration left = time_left(status);
    if (left <= absl::ZeroDuration()) return status;
    if (IsStopSignalPending()) return absl::CancelledError("stopped");
    NotifyProgress(absl::StrCat("Waiting: ", status.message()));
    if (left == absl::InfiniteDuration() && pacer.Now() >= next_report) {
      LogWarning("ballastd.waits", {{"why", status.message()}});
      next_report = pacer.Now() + kWaitReportInterval;
    }
    pacer.Wait(kStartRetryPause, nullptr);
  }
}

constexpr absl::Duration kLookInterval = absl::Seconds(1);
constexpr int kLooksToReport = 10;
constexpr int kLooksToRestart = 20;

}  // namespace

void ExplainThreadShortage() {
  static const std::terminate_handler previous = std::set_terminate([] {
    try {
      if (const std::exception_ptr error = std::current_exception()) std::rethrow_exception(error);
    } catch (const std::system_error& error) {
      if (error.code() == std::errc::resource_unavailable_try_again) {
        (void)std::fputs(
            "ballastd: cannot start a thread; raise 'ulimit -u', the service's TasksMax or the "
            "container's limit of processes, or a low 'ulimit -d' or 'ulimit -v'\n",
            stderr);
        std::_Exit(1);
      }
    } catch (...) {
      previous();
    }
    previous();
  });
}

StartStopGuard::StartStopGuard()
    : thread_([this] {
        // The first look gives the start a chance to end in order. A failure has its own exit code.
        for (bool pending = false; !started_.WaitFor(absl::Seconds(1));) {
          if (pending && !IsStopRequested()) std::_Exit(0);
          pending = IsStopSignalPending();
          if (!pending) ExtendStartTimeout();
        }
      }) {}

StartStopGuard::~StartStopGuard() {
  started_.Post();
  thread_.join();
}

absl::Status RetryFor(absl::Duration limit, absl::FunctionRef<absl::Status()> attempt) {
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  return Retry([&](const absl::Status&) { return limit - (pacer.Now() - begin); }, attempt);
}

absl::Status RetryWhileClusterResponds(absl::Duration silence_max,
                                       absl::FunctionRef<absl::Status()> attempt) {
  std::optional<SteadyTime> silent_since;
  const auto time_left = [&](const absl::Status& failure) {
    if (ReasonOf(failure) != v1::REASON_UNSPECIFIED) {
      silent_since.reset();
      return absl::InfiniteDuration();
    }
    const SteadyTime now = client::RealPacer().Now();
    if (!silent_since.has_value()) silent_since = now;
    return silence_max - (now - *silent_since);
  };
  return Retry(time_left, attempt);
}

bool IsStartTimeout(const absl::Status& failure, absl::Duration took) {
  switch (ReasonOf(failure)) {
    case v1::REASON_NOT_LEADER:
    case v1::REASON_NOT_READY:
    case v1::REASON_OUTCOME_UNKNOWN:
    case v1::REASON_OVERLOADED:
    case v1::REASON_SHARDS_MOVING:
      return true;
    case v1::REASON_UNSPECIFIED:  // a port that is in use is UNAVAILABLE too, but at once
      return absl::IsDeadlineExceeded(failure) ||
             (absl::IsUnavailable(failure) && took >= kCallTimeoutMin);
    default:
      return false;
  }
}

absl::Status RetryTimeouts(const WaitObserver& observer,
                           absl::FunctionRef<absl::Status()> attempt) {
  absl::Status last;
  RETURN_IF_ERROR(AwaitCluster(observer, [&] {
    const SteadyTime begin = client::RealPacer().Now();
    last = attempt();
    return IsStartTimeout(last, client::RealPacer().Now() - begin) ? last : absl::OkStatus();
  }));
  return last;
}

absl::Status AwaitCluster(const WaitObserver& observer, absl::FunctionRef<absl::Status()> attempt) {
  return RetryFor(absl::InfiniteDuration(), [&] {
    absl::Status status = attempt();
    if (observer && IsRetryable(status)) observer(status.message());
    return status;
  });
}

struct StartWatchdog::Job {
  std::atomic<pid_t> thread{0};
  std::atomic<bool> done{false};
  absl::Status result;  // once done
};

StartWatchdog::StartWatchdog(const DiskProbe& probe, Check check)
    : probe_(probe), check_(std::move(check)) {
  thread_ = std::thread([this] { Run(); });
}

StartWatchdog::~StartWatchdog() {
  started_.Post();
  thread_.join();
}

// Null without a thread.
std::shared_ptr<StartWatchdog::Job> StartWatchdog::StartJob(std::function<absl::Status()> work) {
  auto job = std::make_shared<Job>();
  const bool started = TryStartDetached([job, work = std::move(work)] {
    job->thread = static_cast<pid_t>(syscall(SYS_gettid));
    job->result = work();
    job->done = true;
  });
  return started ? job : nullptr;
}

void StartWatchdog::Run() {
  for (int looks = 1; !started_.WaitFor(kLookInterval); ++looks) {
    Look();
    RestartIfOthersSuffice();
    if (looks % kLooksToReport != 0) continue;
    std::string refusal;
    if (verdict_ != nullptr && verdict_->done && !verdict_->result.ok()) {
      refusal = absl::StrCat(", which the start needs: ", verdict_->result.message());
      verdict_.reset();
    }
    for (const auto& [directory, file] : FindHung(kLooksToReport / 2)) {
      const std::string why = absl::StrCat("no response from ", directory, refusal);
      LogWarning("ballastd.waits", {{"why", why}, {"file", file}});
      NotifyStatus("Waiting: " + why);
    }
    // For the calls whose file is not visible.
    for (const std::string& directory : probe_.responding()) {
      std::shared_ptr<Job>& touch = touches_[directory];
      if (touch != nullptr && !touch->done) continue;
      touch = StartJob([directory] {
        TouchDisk(directory);
        return absl::OkStatus();
      });
    }
  }
}

void StartWatchdog::Look() {
  std::map<pid_t, Wait> waits;
  for (auto& [thread, call] : FindBlockedCalls()) {
    for (const auto& [directory, touch] : touches_) {
      if (touch != nullptr && !touch->done && touch->thread == thread) call.path = directory;
    }
    if (call.path.empty()) continue;
    const Wait& before = waits_[thread];
    waits[thread] = {call, before.call == call ? before.looks + 1 : 0};
  }
  waits_ = std::move(waits);
}

DiskProbe::HungFiles StartWatchdog::FindHung(int looks) const {
  DiskProbe::HungFiles hung;
  for (const auto& [thread, wait] : waits_) {
    if (wait.looks < looks) continue;
    const std::string directory = probe_.DirectoryOf(wait.call.path);
    if (!directory.empty()) hung.emplace(directory, wait.call.path);
  }
  return hung;
}

// The check is watched like any thread, and begins again if it meets another hung disk.
void StartWatchdog::RestartIfOthersSuffice() {
  const DiskProbe::HungFiles files = FindHung(kLooksToRestart);
  std::vector<std::string> responding;
  std::vector<std::string> hung = probe_.hung();
  for (const std::string& directory : probe_.responding()) {
    (files.contains(directory) ? hung : responding).push_back(directory);
  }
  if (std::exchange(checked_, hung) != hung) verdict_.reset();
  if (hung == probe_.hung() || !probe_.HasDiskBesides(files)) return;
  if (verdict_ == nullptr) {
    verdict_ = StartJob([check = check_, responding, hung] {
      for (const std::string& directory : responding) TouchDisk(directory);
      return check(responding, hung);
    });
  } else if (verdict_->done && verdict_->result.ok()) {
    for (const auto& [directory, file] : files) {
      LogError("ballastd.restarts_without_disk", {{"disk", directory}, {"file", file}});
    }
    ForceRestart(probe_.VariableForRestart(files));
  }
}

}  // namespace ballast::standalone
