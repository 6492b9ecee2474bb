// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/client.h"
#include "common/metrics/samples.h"

// Measurements that MinIO's metrics need besides those of the process. None examines objects. Only
// names that start with "ballast_" are exported as they are.

namespace ballast::admin::minio {

// ballast_bucket*: the usage and quota of each bucket.
absl::Status MeasureBuckets(client::Client& client, client::Cancellation& cancel,
                            metrics::Samples& samples);

// store_*: nodes, disks and capacity, as far as they are known.
absl::Status MeasureStore(client::Client& client, client::Cancellation& cancel,
                          metrics::Samples& samples);

// io_*: the counters of /proc/self/io.
void MeasureProcessIo(metrics::Samples& samples);

}  // namespace ballast::admin::minio
