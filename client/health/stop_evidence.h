// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "client/health/may_stop.h"

namespace ballast::client {

// Asks the cluster for what FindStopObstacles needs to decide about `node_id`. Takes about as long as
// GetRedundancy. Needs the role "node".
StopEvidence GatherStopEvidence(Client& client, uint32_t node_id, Cancellation& cancel);

// Its two steps. The cost of the first does not depend on the number of objects.
StopEvidence GatherStopStatus(Client& client, Cancellation& cancel);
void AddCopyCounts(Client& client, uint32_t node_id, Cancellation& cancel, StopEvidence& evidence);

}  // namespace ballast::client
