// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/redundancy.h"

namespace ballast::client {

// The responses to CountCopies by group id; groups without a leader are absent.
using GroupCopies = std::map<uint32_t, absl::StatusOr<v1::CountCopiesResponse>>;

// Decides what a store survives: the least of what its objects, each group of masters and the
// shard controllers survive. A group needs a majority of its voters, and a voter one current copy
// of its log. While no object has chunks, the copies that the next one would get stand in. Pure.
Redundancy AssessRedundancy(const ClusterStatus& status, const GroupCopies& copies);
// The same with the findings about background work, and the usable space of an erasure-coded store.
Redundancy AssessRedundancy(const ClusterStatus& status, const GroupCopies& copies,
                            const std::vector<MaintenanceClient::OfGroup>& groups);

}  // namespace ballast::client
