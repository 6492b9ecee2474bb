// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/watchdogs.h"

#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <utility>

#include "common/base/log.h"
#include "common/env/optional_thread.h"
#include "common/env/semaphore.h"
#include "programs/ballastd/disks/disk_probe.h"
#include "programs/ballastd/process/restart.h"

namespace ballast::standalone {

// A parked thread may hold any lock, so nothing allocates or logs once the first one is parked.

namespace {

constexpr int kParkSignal = SIGUSR2;
constexpr int kParkRounds = 10;
constexpr absl::Duration kForcedRestartStep = absl::Milliseconds(100);
constexpr int kKilledStatusBase = 128;

bool IsUninterruptible(DIR* tasks, const char* thread) {
  const int directory = openat(dirfd(tasks), thread, O_RDONLY | O_CLOEXEC);
  if (directory < 0) return false;
  const int file = openat(directory, "stat", O_RDONLY | O_CLOEXEC);
  close(directory);
  if (file < 0) return false;
  std::array<char, 64> text = {};
  const ssize_t bytes = read(file, text.data(), text.size() - 1);
  close(file);
  return bytes > 0 && std::strstr(text.data(), ") D ") != nullptr;
}

// False if a thread is still in the kernel. It parks when its call returns.
bool ParkOtherThreads(DIR* tasks) {
  struct sigaction action = {};
  action.sa_handler = [](int) {
    while (true) pause();
  };
  sigfillset(&action.sa_mask);
  sigaction(kParkSignal, &action, nullptr);
  bool all = true;
  for (int round = 0; round < kParkRounds; ++round) {
    Semaphore().WaitFor(kForcedRestartStep);
    all = true;
    rewinddir(tasks);
    while (const dirent* const entry = readdir(tasks)) {
      const int thread = std::atoi(entry->d_name);
      if (thread == 0 || thread == syscall(SYS_gettid)) continue;
      all &= !IsUninterruptible(tasks, entry->d_name);
      syscall(SYS_tgkill, getpid(), thread, kParkSignal);
    }
  }
  return all;
}

// Without the handlers of fork, which take locks.
pid_t CloneProcess(int flags) {
  return static_cast<pid_t>(
      syscall(SYS_clone, flags | SIGCHLD, nullptr, nullptr, nullptr, nullptr));
}

// Closing can hang too, but frees the descriptor first. So processes that share the descriptors
// close them, and the next continues where one hangs.
void CloseDescriptors(DIR* descriptors) {
  int highest = 0;
  while (const dirent* const entry = readdir(descriptors)) {
    highest = std::max(highest, std::atoi(entry->d_name));
  }
  for (pid_t closer = 0; closer == 0 || waitpid(closer, nullptr, WNOHANG) == 0;) {
    closer = CloneProcess(CLONE_FILES);
    if (closer < 0) _exit(1);
    if (closer == 0) {
      for (int one = highest; one > STDERR_FILENO; --one) syscall(SYS_close, one);
      syscall(SYS_exit_group, 0);
    }
    Semaphore().WaitFor(5 * kForcedRestartStep);
  }
}

// Returns in the child.
void ContinueAsChild() {
  const pid_t child = CloneProcess(0);
  if (child < 0) _exit(1);
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setsid();  // or a signal to the group would arrive twice
    return;
  }
  sigset_t forwarded;
  sigemptyset(&forwarded);
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&forwarded, number);
  const timespec step = absl::ToTimespec(kForcedRestartStep);
  int status = 0;
  while (waitpid(child, &status, WNOHANG) == 0) {
    if (const int number = sigtimedwait(&forwarded, nullptr, &step); number > 0)
      kill(child, number);
  }
  _exit(WIFSIGNALED(status) ? kKilledStatusBase + WTERMSIG(status) : WEXITSTATUS(status));
}

}  // namespace

void PrepareForcedRestart() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, kParkSignal);
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

void ForceRestart(std::string variable) {
  std::ifstream command_line("/proc/self/cmdline");
  std::vector<std::string> words = ArgumentsForRestart(command_line);
  std::vector<char*> arguments(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  std::vector<char*> environment = {variable.data()};
  for (char** entry = environ; *entry != nullptr; ++entry) environment.push_back(*entry);
  environment.push_back(nullptr);
  std::error_code error;
  const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
  DIR* const tasks = opendir("/proc/self/task");
  DIR* const descriptors = opendir("/proc/self/fd");
  if (tasks == nullptr || descriptors == nullptr) _exit(1);

  const bool parked = ParkOtherThreads(tasks);
  CloseDescriptors(descriptors);
  if (!parked) ContinueAsChild();
  execve(program.c_str(), arguments.data(), environment.data());
  execve("/proc/self/exe", arguments.data(), environment.data());
  _exit(1);
}

namespace {

constexpr absl::Duration kStopProbeInterval = absl::Seconds(3);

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
