// SPDX-License-Identifier: Apache-2.0
#include "common/cli/stop_signal.h"

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>

#include "common/base/check.h"

namespace ballast {
namespace {

std::atomic<int> requested{0};
std::atomic<bool> stopping{false};

sigset_t StopSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  return signals;
}

sigset_t AwaitedSignals() {
  sigset_t signals = StopSignals();
  sigaddset(&signals, SIGHUP);
  return signals;
}

}  // namespace

void BlockStopSignals() {
  const sigset_t signals = AwaitedSignals();
  CHECK_EQ(pthread_sigmask(SIG_BLOCK, &signals, nullptr), 0);
  signal(SIGPIPE, SIG_IGN);
}

int WaitForStop(const std::function<void()>& reload) {
  const sigset_t awaited = AwaitedSignals();
  while (true) {
    int signal_number = 0;
    CHECK_EQ(sigwait(&awaited, &signal_number), 0);
    if (signal_number != SIGHUP) break;
    reload();
  }
  const sigset_t signals = StopSignals();
  stopping = true;
  if (getpid() == 1) {  // which receives only the signals that it handles
    for (const int number : {SIGTERM, SIGINT}) signal(number, [](int got) { _exit(128 + got); });
  }
  // Only this thread: a second signal to the process then finds a thread that takes it.
  CHECK_EQ(pthread_sigmask(SIG_UNBLOCK, &signals, nullptr), 0);
  return requested.load();
}

bool IsStopRequested() { return requested.load() != 0; }

int RequestedExitCode() { return requested.load(); }

bool IsStopSignalPending() {
  sigset_t pending;
  return sigpending(&pending) == 0 &&
         (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

void RequestStop(int exit_code) {
  int none = 0;
  requested.compare_exchange_strong(none, exit_code);
  if (!stopping.exchange(true)) {  // a second signal would end the process without its exit code
    kill(getpid(), SIGTERM);
  }
}

}  // namespace ballast
