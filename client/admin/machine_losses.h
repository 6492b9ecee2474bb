// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "client/admin/new_objects.h"
#include "client/admin/redundancy_rules.h"

namespace ballast::client {

// What a cluster with several machines, or zones, survives.
struct MachineLosses {
  // How many may be lost at once, whichever they are. None: there is one, or it is not known.
  std::optional<uint32_t> losses;
  uint64_t objects_in_one_zone = 0;
  bool has_room_to_spread = false;  // at least two zones accept writes
  std::string headline;             // empty without `losses`
  std::string two_machines;         // what the loss of each means, if only one of two has voters
  Findings findings;
  std::vector<std::string> warnings;  // a line for each finding
};

// The least of what the objects and each group's voters survive. Pure.
MachineLosses AssessMachineLosses(const ClusterStatus& status, const Machines& machines,
                                  const std::vector<DiskState>& disks, const GroupCopies& copies,
                                  const NewObjects& new_objects);
// The same if new objects are not erasure-coded.
inline MachineLosses AssessMachineLosses(const ClusterStatus& status, const Machines& machines,
                                         const std::vector<DiskState>& disks,
                                         const GroupCopies& copies) {
  return AssessMachineLosses(status, machines, disks, copies, PredictNewObjects(status, disks, {}));
}

}  // namespace ballast::client
