// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/maintenance_client.h"

namespace ballast::client {

// What the masters require of a write now (services/master/fleet/write_safety.h).
struct NewObjects {
  // The fewest losses that can destroy a new object of any size, except in weaker buckets and classes.
  struct Fatal {
    size_t directories = 0;
    size_t devices = 0;
    size_t zones = 0;
  };

  size_t copies = 0;                          // in a bucket without a protection of its own
  size_t zones = 0;                           // that these copies are in
  std::optional<Fatal> fatal = std::nullopt;  // none: no disk may ever take writes
};

// The rules of the buckets that are set to survive less than the default, the weakest first.
std::vector<v1::Protection> WeakerBuckets(const v1::Settings& settings);
// "less protection is set for bucket cache (survive 0)", also for classes that are not expendable; empty if there are none.
std::string DescribeWeakerBuckets(const v1::Settings& settings);

// Without `groups`, erasure coding is not considered. Pure.
NewObjects PredictNewObjects(const ClusterStatus& status, const std::vector<DiskState>& disks,
                             const std::vector<MaintenanceClient::OfGroup>& groups);

}  // namespace ballast::client
