// SPDX-License-Identifier: Apache-2.0
#include "common/types/metadata_disks.h"

#include "absl/algorithm/container.h"

namespace ballast {

bool HoldsCurrentMetadata(const v1::NodeStorageStatus::Disk& disk) {
  return disk.problem().empty() && disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_CURRENT;
}

void HoldDrainsForMetadata(const v1::NodeStorageStatus& node, v1::GetMaintenanceResponse& state) {
  const auto copies = absl::c_count_if(node.disks(), HoldsCurrentMetadata);
  for (v1::DrainState& drain : *state.mutable_drains()) {
    for (const v1::NodeStorageStatus::Disk& disk : node.disks()) {
      if (!drain.done() || disk.server_id() != drain.server_id() ||
          disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_NONE) {
        continue;
      }
      drain.set_done(false);
      drain.set_eta_ms(-1);
      drain.set_blocked(
          copies == 1 && HoldsCurrentMetadata(disk)
              ? "it holds the only copy of the metadata, which needs another active disk"
              : "it still holds a copy of the metadata, which moves when enough other disks are "
                "active");
    }
  }
}

}  // namespace ballast
