// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/maintenance_client.h"
#include "client/health/findings.h"
#include "common/types/objects/storage_class.h"
#include "protos/protection.pb.h"
#include "protos/shardctl_service.pb.h"

// The state of a store's storage classes, and what may change in them. Pure.
namespace ballast::client {

// The ids of the servers on which the class keeps its data.
std::set<std::string> ServersOfClass(const v1::Registry& registry, StorageClass of);

// The sum over all groups. Its name is empty if none has reported the class.
v1::ProtectionState::Class StateOfClass(const std::vector<MaintenanceClient::OfGroup>& groups,
                                        StorageClass of);

Findings AssessClasses(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups);

// FAILED_PRECONDITION if a change of labels or settings takes a class's disks away.
absl::Status CheckClassesKeepDisks(const v1::Registry& before, const v1::Registry& after);

// The update that defines a class. `protection` and `failures` are as in PlanProtection; without the first, the class
// follows the store. FAILED_PRECONDITION if the disks cannot protect it, or then another class.
absl::StatusOr<v1::UpdateSettingsRequest> PlanClass(const v1::Registry& registry,
                                                    v1::ClassRule rule,
                                                    const std::optional<v1::Protection>& protection,
                                                    std::optional<uint32_t> failures);

}  // namespace ballast::client
