// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"

// A source whose copy has taken over has outdated objects and keys, so it refuses reads until its return
// (docs/internals/protocols/switch.md#a-lost-source). Thread-safe.

namespace ballast::s3 {

// Tells this process whether the store has been replaced. Call it before serving, and when that may
// have changed. Failure: that of Records::Read; the earlier knowledge then stays.
absl::Status RefreshReplaced(client::Client& client, client::Cancellation* cancel);

// StoreMoved if the store is replaced, unless `bucket` was excluded from the replication. It asks the cluster only
// if the last RefreshReplaced has found the store replaced.
absl::Status CheckNotReplaced(client::Client& client, absl::string_view bucket);

}  // namespace ballast::s3
