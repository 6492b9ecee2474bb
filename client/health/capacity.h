// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/maintenance_client.h"
#include "client/health/findings.h"
#include "client/public/client.h"
#include "common/types/objects/storage_class.h"
#include "protos/findings.pb.h"

namespace ballast::client {

// The ids of the chunk servers that a ballastd runs.
std::set<std::string> ServersOfNodes(const ClusterStatus& status);

// The space of the disks in service, and what still fits on them. The erasure profile comes from
// `groups`; without it the usable space of a store that has protections is not known. With a class, only its
// disks count. Pure.
v1::Capacity MeasureCapacity(const ClusterStatus& status,
                             const std::vector<MaintenanceClient::OfGroup>& groups,
                             std::optional<StorageClass> of = std::nullopt);

// What `--erasure compact` would save in a healthy store of ballastd. None if that is nothing, if
// the data would survive less, or if the store has an erasure setting. Pure.
std::optional<v1::Finding> AssessSavings(const ClusterStatus& status,
                                         const std::vector<DiskState>& disks,
                                         const std::vector<MaintenanceClient::OfGroup>& groups);

}  // namespace ballast::client
