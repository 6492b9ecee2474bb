// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"

namespace ballast::metrics {

// Jobs that share a name become one series, which shows the worst of them.
void AddJobMetrics(const std::vector<JobState>& jobs, SteadyTime now, Samples& samples);

}  // namespace ballast::metrics
