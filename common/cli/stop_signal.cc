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

}  // namespace

void BlockStopSignals() {
  const sigset_t signals = StopSignals();
  CHECK_EQ(pthread_sigmask(SIG_BLOCK, &signals, nullptr), 0);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGHUP, SIG_IGN);  // it asks for a reload, and certificates are reloaded when they change
}

int WaitForStop() {
  const sigset_t signals = StopSignals();
  int signal_number = 0;
  CHECK_EQ(sigwait(&signals, &signal_number), 0);
  stopping = true;
  // Only this thread: a second signal to the process then finds a thread that takes it.
  CHECK_EQ(pthread_sigmask(SIG_UNBLOCK, &signals, nullptr), 0);
  return requested.load();
}

bool IsStopRequested() { return requested.load() != 0; }

void RequestStop(int exit_code) {
  int none = 0;
  requested.compare_exchange_strong(none, exit_code);
  if (!stopping.exchange(true)) {  // a second signal would end the process without its exit code
    kill(getpid(), SIGTERM);
  }
}

}  // namespace ballast
