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

// These two predict a change of the settings.
void ForgetClass(absl::string_view name, v1::Settings& settings);
void SetStoreProtection(const v1::UpdateSettingsRequest& update, v1::Settings& settings);

// FAILED_PRECONDITION if a change of labels or settings takes a class's disks away.
absl::Status CheckClassesKeepDisks(const v1::Registry& before, const v1::Registry& after);

// The update that defines a class, which it also applies to `registry`. Without `erasure` and `failures`, the class
// follows the store. FAILED_PRECONDITION if the disks cannot protect it, or then another class.
absl::StatusOr<v1::UpdateSettingsRequest> PlanClass(v1::Registry& registry, v1::ClassRule rule,
                                                    const std::optional<std::string>& erasure,
                                                    std::optional<uint32_t> failures);

// The same for an admin.ClassDefinition.
template <typename Definition>
absl::StatusOr<v1::UpdateSettingsRequest> PlanClass(v1::Registry& registry, const Definition& of) {
  v1::ClassRule rule;
  rule.set_name(of.name());
  rule.set_label(of.label());
  rule.set_expendable(of.expendable());
  return PlanClass(registry, rule, of.has_erasure() ? std::optional(of.erasure()) : std::nullopt,
                   of.has_survive() ? std::optional(of.survive()) : std::nullopt);
}

}  // namespace ballast::client
