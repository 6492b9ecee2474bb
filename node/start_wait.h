// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <thread>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/semaphore.h"

namespace ballast::standalone {

// Repeats `attempt` while its failure is transient, before the process waits for stop signals.
// Without a limit, it logs the failure now and then. CANCELLED: a stop signal is pending.
absl::Status RetryFor(absl::Duration limit, absl::FunctionRef<absl::Status()> attempt);

// While it exists, a stop signal ends the process within two seconds, whatever the start is waiting for.
// The store is safe against that at any point, as it is against a crash.
class StartStopGuard {
 public:
  StartStopGuard();
  ~StartStopGuard();

 private:
  Semaphore started_{0};
  std::thread thread_;
};

}  // namespace ballast::standalone
