// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "protos/maintenance.pb.h"

// When a disk of ballastd is still needed for its metadata. Pure.

namespace ballast {

// True if the disk is healthy, lacks nothing and holds every acknowledged change.
bool HoldsCurrentMetadata(const v1::NodeStorageStatus::Disk& disk);

// True if the disk is healthy, and its metadata does not count because it lacks something else that a survivor needs.
bool HoldsIncompleteCopy(const v1::NodeStorageStatus::Disk& disk);

// True if the node has such a disk, and none that counts.
bool HasOnlyIncompleteCopies(const v1::NodeStorageStatus& node);

// Marks drains as unfinished whose disks hold metadata of `node`, and says why.
void HoldDrainsForMetadata(const v1::NodeStorageStatus& node, v1::GetMaintenanceResponse& state);

}  // namespace ballast
