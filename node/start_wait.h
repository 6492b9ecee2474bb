// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"

namespace ballast::standalone {

// Repeats `attempt` while its failure is transient, before the process waits for stop signals.
// Without a limit, it logs the failure now and then. CANCELLED: a stop signal is pending.
absl::Status RetryFor(absl::Duration limit, absl::FunctionRef<absl::Status()> attempt);

}  // namespace ballast::standalone
