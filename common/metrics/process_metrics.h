// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/metrics/samples.h"

namespace ballast::metrics {

// CPU time, memory and file descriptors, under the names that all Prometheus clients use.
// What /proc does not provide is omitted.
void CollectProcessMetrics(Samples& samples);

}  // namespace ballast::metrics
