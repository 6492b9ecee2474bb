// SPDX-License-Identifier: Apache-2.0
#include "node/process/stop_watchdog.h"

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <thread>
#include <utility>

#include "common/base/log.h"
#include "common/env/optional_thread.h"
#include "common/env/semaphore.h"
#include "node/disks/disk_probe.h"
#include "node/process/restart.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kStopProbeInterval = absl::Seconds(3);

template <typename Work>
bool TryStartDetached(Work work) {
  std::vector<std::thread> threads;
  if (!TryStartThread(threads, std::move(work))) return false;
  threads.front().detach();
  return true;
}

bool RespondsInTime(const std::string& directory) {
  const auto done = std::make_shared<Semaphore>();
  const bool started = TryStartDetached([done, directory] {
    TouchDisk(directory);
    done->Post();
  });
  return !started || done->WaitFor(kDiskProbeTimeout);
}

// A thread in an uninterruptible wait outlives the exit, and would keep the ports and locks from the
// next start. A process that shares the descriptors closes them once the other threads are gone.
[[noreturn]] void ExitAndRelease(int exit_code) {
  int highest = 0;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    highest = std::max(highest, std::atoi(entry.path().filename().c_str()));
  }
  const pid_t process = getpid();
  const auto thread = syscall(SYS_gettid);
  if (syscall(SYS_clone, CLONE_FILES | SIGCHLD, nullptr, nullptr, nullptr, nullptr) == 0) {
    while (syscall(SYS_tgkill, process, thread, 0) == 0) Semaphore().WaitFor(absl::Milliseconds(1));
    for (int descriptor = highest; descriptor >= 0; --descriptor) syscall(SYS_close, descriptor);
    syscall(SYS_exit_group, 0);
  }
  std::_Exit(exit_code);
}

}  // namespace

void StartStopWatchdog(std::vector<std::string> directories, int exit_code) {
  TryStartDetached([directories = std::move(directories), exit_code] {
    while (true) {
      Semaphore().WaitFor(kStopProbeInterval);
      for (const std::string& directory : directories) {
        if (RespondsInTime(directory)) continue;
        LogError("ballastd.stopped_without_disk", {{"disk", directory}});
        if (exit_code == kRestartExitCode) RestartProcess();
        ExitAndRelease(exit_code);
      }
    }
  });
}

}  // namespace ballast::standalone
