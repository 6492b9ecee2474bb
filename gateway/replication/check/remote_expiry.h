// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "gateway/replication/core/key_comparison.h"
#include "gateway/replication/remote_link.h"

namespace ballast::replication {

// Reads the lifecycle rules of the remote bucket. With `presumes`, any noncurrent version may have expired if it hides them.
// No replica there is older than `since_unix_ms`. `link` outlives the result. Failure: as RemoteStore's.
absl::StatusOr<MayHaveExpired> ReadRemoteExpiry(RemoteLink& link, uint64_t since_unix_ms,
                                                bool presumes = true);

}  // namespace ballast::replication
