// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/s3/model/buckets.h"

namespace ballast::replication {

// For each target whose filters have changed, makes the entries pending that the earlier filters left out and the
// present ones select. It then clears the target's `refiltered_unix_ms`. Idempotent. Failure: as the client's.
absl::Status ResendNewlySelected(client::Client& client, s3::Buckets& buckets,
                                 client::Cancellation& cancel);

}  // namespace ballast::replication
