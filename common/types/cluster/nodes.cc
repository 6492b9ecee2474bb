// SPDX-License-Identifier: Apache-2.0
#include "common/types/cluster/nodes.h"

#include "absl/algorithm/container.h"

namespace ballast {

bool HoldsCurrentMetadata(const v1::NodeStorageStatus::Disk& disk) {
  return disk.problem().empty() && disk.lacks().empty() &&
         disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_CURRENT;
}

bool HoldsIncompleteCopy(const v1::NodeStorageStatus::Disk& disk) {
  return disk.problem().empty() && !disk.lacks().empty() &&
         disk.metadata() != v1::NodeStorageStatus::Disk::METADATA_NONE;
}

bool HasOnlyIncompleteCopies(const v1::NodeStorageStatus& node) {
  return absl::c_any_of(node.disks(), HoldsIncompleteCopy) &&
         absl::c_none_of(node.disks(), HoldsCurrentMetadata);
}

void HoldDrainsForMetadata(const v1::NodeStorageStatus& node, v1::GetMaintenanceResponse& state) {
  const auto copies = absl::c_count_if(node.disks(), HoldsCurrentMetadata);
  for (v1::DrainState& drain : *state.mutable_drains()) {
    for (const v1::NodeStorageStatus::Disk& disk : node.disks()) {
      const bool has_copy = disk.metadata() != v1::NodeStorageStatus::Disk::METADATA_NONE;
      if (!drain.done() || disk.server_id() != drain.server_id() ||
          (!has_copy && !HasOnlyIncompleteCopies(node))) {
        continue;
      }
      drain.set_done(false);
      drain.set_eta_ms(-1);
      drain.set_blocked(
          !has_copy ? "it may hold the only copy of keys that the disks with the metadata lack"
          : copies == 1 && HoldsCurrentMetadata(disk)
              ? "it holds the only copy of the metadata, which needs another active disk"
              : "it still holds a copy of the metadata, which moves when enough other disks are "
                "active");
    }
  }
}

}  // namespace ballast
