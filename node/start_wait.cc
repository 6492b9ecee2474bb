// SPDX-License-Identifier: Apache-2.0
#include "node/start_wait.h"

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <system_error>

#include "client/cancellation.h"
#include "common/base/log.h"
#include "common/cli/stop_signal.h"
#include "common/rpc/retry_policy.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kStartRetryPause = absl::Milliseconds(200);
constexpr absl::Duration kWaitReportInterval = absl::Seconds(10);

bool StopIsPending() {
  sigset_t pending;
  return sigpending(&pending) == 0 &&
         (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

}  // namespace

void ExplainThreadShortage() {
  static const std::terminate_handler previous = std::set_terminate([] {
    try {
      if (const std::exception_ptr error = std::current_exception()) std::rethrow_exception(error);
    } catch (const std::system_error& error) {
      if (error.code() == std::errc::resource_unavailable_try_again) {
        (void)std::fputs(
            "ballastd: cannot start a thread; raise 'ulimit -u', the service's TasksMax or the "
            "container's limit of processes\n",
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
          pending = StopIsPending();
        }
      }) {}

StartStopGuard::~StartStopGuard() {
  started_.Post();
  thread_.join();
}

absl::Status RetryFor(absl::Duration limit, absl::FunctionRef<absl::Status()> attempt) {
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  SteadyTime next_report = begin + absl::Seconds(2);
  while (true) {
    absl::Status status = attempt();
    if (!IsRetryable(status) || pacer.Now() - begin >= limit) return status;
    if (StopIsPending()) return absl::CancelledError("stopped");
    if (limit == absl::InfiniteDuration() && pacer.Now() >= next_report) {
      LogWarning("ballastd.waits", {{"why", status.message()}});
      next_report = pacer.Now() + kWaitReportInterval;
    }
    pacer.Wait(kStartRetryPause, nullptr);
  }
}

absl::Status AwaitCluster(const WaitObserver& observer, absl::FunctionRef<absl::Status()> attempt) {
  return RetryFor(absl::InfiniteDuration(), [&] {
    absl::Status status = attempt();
    if (observer && IsRetryable(status)) observer(status.message());
    return status;
  });
}

}  // namespace ballast::standalone
