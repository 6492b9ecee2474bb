// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/admin/findings.h"
#include "client/admin/machines.h"

namespace ballast::client {

// The findings about the directories of `ballastd --metadata`. `metadata_limits`: the metadata survives
// fewer losses than the objects do. Pure.
Findings AssessMetadataDirectories(const ClusterStatus& status, const Machines& machines,
                                   bool metadata_limits);

}  // namespace ballast::client
