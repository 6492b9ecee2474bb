// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/env/semaphore.h"
#include "programs/ballastd/disks/disk_access.h"
#include "programs/ballastd/disks/disk_probe.h"

namespace ballast::standalone {

// Receives the reason why a start cannot continue yet. May be empty.
using WaitObserver = std::function<void(absl::string_view reason)>;

// Repeats `attempt` while its failure is transient, before the process waits for stop signals.
// Without a limit, it logs the failure now and then. CANCELLED: a stop signal is pending.
absl::Status RetryFor(absl::Duration limit, absl::FunctionRef<absl::Status()> attempt);
// The same without a limit, and `observer` learns of each failure.
absl::Status AwaitCluster(const WaitObserver& observer, absl::FunctionRef<absl::Status()> attempt);
// Like RetryFor without a limit while the cluster itself reports the failure, as in an election.
// Gives up when other transient failures have followed each other for `silence_max`.
absl::Status RetryWhileClusterResponds(absl::Duration silence_max,
                                       absl::FunctionRef<absl::Status()> attempt);

// Whether a step that failed after `took` has only given up waiting for the store's own servers.
bool IsStartTimeout(const absl::Status& failure, absl::Duration took);
// Like AwaitCluster, but only for such failures: on a single machine no other one goes away.
absl::Status RetryTimeouts(const WaitObserver& observer, absl::FunctionRef<absl::Status()> attempt);

// From now on, a thread that cannot be started and is not optional ends the process with status 1 and
// a message that names the limits.
void ExplainThreadShortage();

// While it exists, a stop signal ends the process within two seconds, whatever the start is waiting for.
// The store is safe against that at any point, as it is against a crash. Until then it keeps systemd
// from timing out the start.
class StartStopGuard {
 public:
  StartStopGuard();
  ~StartStopGuard();

 private:
  Semaphore started_{0};
  std::thread thread_;
};

// While it exists, notices any thread that sleeps in one system call on a directory of the start, and
// logs that directory. If that lasts and the others suffice, it restarts the process without it,
// which to the store is a crash. A slow disk completes calls, and is waited for.
class StartWatchdog {
 public:
  // Whether the store would start without `hung`. Runs on a thread that may be abandoned.
  using Check = std::function<absl::Status(const std::vector<std::string>& responding,
                                           const std::vector<std::string>& hung)>;

  // `probe` has run, and outlives it. Requires: the process has started no thread.
  StartWatchdog(const DiskProbe& probe, Check check);
  ~StartWatchdog();

 private:
  struct Job;
  struct Wait {
    BlockedCall call;
    int looks = 0;  // that have found it unchanged; unlike time, they do not count a pause
  };

  static std::shared_ptr<Job> StartJob(std::function<absl::Status()> work);
  void Run();
  void Look();
  DiskProbe::HungFiles FindHung(int looks) const;
  void RestartIfOthersSuffice();

  const DiskProbe& probe_;
  const Check check_;
  std::map<pid_t, Wait> waits_;
  std::map<std::string, std::shared_ptr<Job>> touches_;  // by directory
  std::vector<std::string> checked_;                     // the hung directories of `verdict_`
  std::shared_ptr<Job> verdict_;
  Semaphore started_;
  std::thread thread_;
};

}  // namespace ballast::standalone
