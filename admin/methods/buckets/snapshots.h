// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "admin/methods/call.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::admin {

// Sets GetStatusResponse.snapshots.
absl::Status AddSnapshotStatus(Call& call, api::GetStatusResponse& status);

}  // namespace ballast::admin
