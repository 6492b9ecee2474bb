// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

// Limits of the master groups in a cluster of ballastd (docs/operations/cluster.md#master-groups).

namespace ballast {

// The voters of each group, if there are several.
inline constexpr size_t kSeatsPerGroup = 5;
// Every chunk server reports to every group, and every listing asks each.
inline constexpr uint32_t kAutomaticGroupsMax = 16;
inline constexpr uint32_t kFixedGroupsMax = 64;

}  // namespace ballast
