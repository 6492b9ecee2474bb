// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/metrics/samples.h"
#include "common/types/cluster/nodes.h"

namespace ballast::standalone {

// The disks of a ballastd, including those whose chunk server does not run and so reports nothing.
void CollectNodeMetrics(const NodeStorage& storage, metrics::Samples& samples);

}  // namespace ballast::standalone
