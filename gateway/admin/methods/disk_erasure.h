// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "client/public/cluster_status.h"
#include "gateway/admin/methods/call.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {

// Waits until each of the removed servers that was a working disk of a ballastd in the status `before`
// has lost its keys and backups. FAILED_PRECONDITION: that did not happen in time.
absl::Status AwaitKeysErased(Call& call, const client::ClusterStatus& before,
                             const std::vector<v1::RegisteredServer>& removed);

}  // namespace ballast::admin
