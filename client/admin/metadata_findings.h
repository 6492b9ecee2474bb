// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"

namespace ballast::client {

// The findings about the directories of `ballastd --metadata`. `metadata_limits`: the metadata survives
// fewer losses than the objects do. Pure.
Findings AssessMetadataDirectories(const ClusterStatus& status, const Machines& machines,
                                   bool metadata_limits);

// The name of a disk of `member` that can get a missing copy of the metadata; empty: there is none. Pure.
std::string DiskAwaitingMetadata(const MemberStatus& member, const std::vector<DiskState>& disks,
                                 const Machines& machines);

}  // namespace ballast::client
