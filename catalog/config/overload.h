// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"

// Whether this process refuses requests because of load. Thread-safe.

namespace ballast::s3 {

void NoteOverload(SteadyTime now);
// The finding OVERLOADED, until a minute after the last refusal.
std::optional<JobProblem> AssessOverload(SteadyTime now);

}  // namespace ballast::s3
