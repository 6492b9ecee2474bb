// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/destinations.h"

namespace ballast::replication {

// Asks a destination whether it still has the remote buckets of its `targets`, usually with one request
// (docs/internals/protocols/copy_check.md#lost-buckets). The result goes into their check records, where
// MeasureProgress finds it. A failure of the destination is such a result. Failure: as the client's.
absl::Status WatchRemoteBuckets(client::Client& client, const s3::Destination& destination,
                                const std::vector<const s3::BoundTarget*>& targets,
                                client::Cancellation& cancel);

}  // namespace ballast::replication
