// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "common/env/semaphore.h"
#include "node/disks/blocked_calls.h"
#include "node/disks/disk_probe.h"

namespace ballast::standalone {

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
