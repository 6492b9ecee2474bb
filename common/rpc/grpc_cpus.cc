// SPDX-License-Identifier: Apache-2.0
// gRPC sizes its thread pools and per-CPU tables by the CPUs of the machine, whatever the quota, and
// has no setting for that. The servers' programs therefore replace the two functions that it asks.
#include <grpc/support/cpu.h>
#include <sched.h>

#include <algorithm>

#include "common/env/memory_budget.h"

// At least two, so that one blocked thread does not stop a pool.
[[gnu::visibility("default")]] unsigned gpr_cpu_num_cores() {
  return static_cast<unsigned>(std::max(ballast::ProcessCpuCount(), 2));
}

[[gnu::visibility("default")]] unsigned gpr_cpu_current_cpu() {
  return static_cast<unsigned>(std::max(sched_getcpu(), 0)) % gpr_cpu_num_cores();
}
