// SPDX-License-Identifier: Apache-2.0
#include "common/env/clock.h"

#include <sys/prctl.h>
#include <sys/timex.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

#include "absl/time/clock.h"
#include "common/base/check.h"
#include "common/base/log.h"

namespace ballast {
namespace {

class SystemClock final : public Clock {
 public:
  SteadyTime SteadyNow() override {
    timespec now;
    CHECK_EQ(clock_gettime(CLOCK_BOOTTIME, &now), 0);
    return SteadyTime::FromOrigin(absl::DurationFromTimespec(now));
  }
  absl::Time WallNow() override { return absl::Now(); }
};

}  // namespace

Clock& RealClock() {
  static SystemClock* clock = new SystemClock();
  return *clock;
}

namespace {

// The kernel's estimate starts at this limit, and returns to it when the clock is set by hand.
constexpr int kClockErrorMicrosMax = 16'000'000;
// ntpd starts with this estimate, before it has asked a server: it means seconds, but they are microseconds.
constexpr int kStartingNtpdErrorMicros = 16;

std::atomic<bool> uses_clock_sync = false;

// A system call filter may end the process that asks, as systemd's does by default.
bool MayAskForClockState() {
  timex state = {};
  if (prctl(PR_GET_SECCOMP) == 0) return adjtimex(&state) >= 0;
  const pid_t child = fork();
  if (child < 0) return false;
  if (child == 0) {
    prctl(PR_SET_DUMPABLE, 0);
    _exit(adjtimex(&state) < 0 ? 1 : 0);
  }
  int status = -1;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return status == 0;
}

}  // namespace

// The test of maxerror is that of timedatectl. STA_UNSYNC is no use: time services leave it set to keep the
// kernel from writing to the hardware clock.
WallReading ReadWallClock() {
  WallReading reading{RealClock().WallNow()};
  timex state = {};
  if (!uses_clock_sync || adjtimex(&state) < 0) return reading;
  // The report must be about this reading, and not follow a step.
  const absl::Duration apart = absl::FromUnixSeconds(state.time.tv_sec) - reading.time;
  reading.synchronized = state.maxerror < kClockErrorMicrosMax &&
                         state.esterror != kStartingNtpdErrorMicros &&
                         absl::AbsDuration(apart) < absl::Seconds(10);
  return reading;
}

void UseClockSync(bool use) {
  uses_clock_sync = use && MayAskForClockState();
  if (use && !uses_clock_sync) {
    LogInfo("clock.sync_unknown",
            {{"why", "adjtimex is not permitted, so downtime delays expiry"},
             {"fix", "remove ProtectClock from the unit, and allow adjtimex and clock_adjtime"}});
  }
}

}  // namespace ballast
