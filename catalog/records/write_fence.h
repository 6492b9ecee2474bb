// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/versions.pb.h"

// Refusing the writes of applications (docs/design/replication.md#switching-stores).

namespace ballast::client {

// Replaces the store's fence; an empty one lifts it. When it returns OK, every shard enforces it
// durably, and every write that a shard has accepted is among its pending keys. After a failure
// only some shards may have it: call it again. Needs the right to change reserved keys.
// INVALID_ARGUMENT.
absl::Status SetWriteFence(Client& client, v1::WriteFence fence, Cancellation* cancel = nullptr);

// The fence of the last SetWriteFence, even if that was interrupted. Empty if there was none.
absl::StatusOr<v1::WriteFence> ReadWriteFence(Client& client, Cancellation* cancel = nullptr);

}  // namespace ballast::client
