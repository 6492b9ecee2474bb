// SPDX-License-Identifier: Apache-2.0
// Makes std::condition_variable wait by the steady clock where libstdc++ was built for glibc before 2.30, as
// conda-forge's is. Such a library converts every timeout to a time of the wall clock, which may be set back.
// The linker then redirects its calls of pthread_cond_timedwait to this file (see CMakeLists.txt).
#include <dlfcn.h>
#include <pthread.h>

#include <ctime>

#include "absl/time/time.h"

namespace ballast {

int WaitByWallClock(pthread_cond_t* condition, pthread_mutex_t* mutex,
                    const timespec* end) __asm__("__real_pthread_cond_timedwait");
int WaitBySteadyClock(pthread_cond_t* condition, pthread_mutex_t* mutex,
                      const timespec* end) __asm__("__wrap_pthread_cond_timedwait");

namespace {

absl::Duration Reading(clockid_t clock) {
  timespec now = {};
  clock_gettime(clock, &now);
  return absl::DurationFromTimespec(now);
}

}  // namespace

int WaitBySteadyClock(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* end) {
  using ClockWait = int(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*);
  static auto* const clock_wait =
      reinterpret_cast<ClockWait*>(dlsym(RTLD_DEFAULT, "pthread_cond_clockwait"));
  if (clock_wait == nullptr) return WaitByWallClock(condition, mutex, end);
  const absl::Duration left = absl::DurationFromTimespec(*end) - Reading(CLOCK_REALTIME);
  if (left <= absl::ZeroDuration()) return WaitByWallClock(condition, mutex, end);
  const timespec steady_end = absl::ToTimespec(Reading(CLOCK_MONOTONIC) + left);
  return clock_wait(condition, mutex, CLOCK_MONOTONIC, &steady_end);
}

}  // namespace ballast
