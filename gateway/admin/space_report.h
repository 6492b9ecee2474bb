// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "client/public/cluster_status.h"
#include "protos/admin_space.pb.h"
#include "protos/versions.pb.h"

namespace ballast::admin {

// What the store holds and what takes its disks' space, without the number of buckets. None unless
// `groups` cover all shards. The sums of DiskUse hold even if the inputs are of different moments.
// Pure.
std::optional<v1::admin::Space> AccountSpace(const client::ClusterStatus& status,
                                             absl::Span<const v1::UsageTotals> groups,
                                             uint64_t quarantined_bytes = 0);

}  // namespace ballast::admin
