// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/model/buckets.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::admin {

// Those of snapshots and views.
void AddSnapshotMethods(Handlers& handlers);

// Sets GetStatusResponse.snapshots.
absl::Status AddSnapshotStatus(Call& call, const std::vector<s3::Bucket>& buckets,
                               api::GetStatusResponse& status);

}  // namespace ballast::admin
