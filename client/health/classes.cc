// SPDX-License-Identifier: Apache-2.0
#include "client/health/classes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/health/capacity.h"
#include "client/health/protection.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/class_map.h"

namespace ballast::client {
namespace {

constexpr uint64_t kClassFillingPct = 85;

// Without a label and a protection, a class asks nothing of the disks that the store does not.
std::string LackOfClass(const v1::Registry& registry, const v1::ClassRule& rule) {
  return rule.label().empty() && !rule.has_protection() ? "" : WhyClassLacksDisks(registry, rule);
}

absl::Status CheckClassFits(const v1::Registry& registry, const v1::ClassRule& rule,
                            ErasureProfile fixed) {
  const auto disks = std::ranges::count_if(registry.servers(), [&](const auto& server) {
    return server.state() == v1::SERVER_STATE_ACTIVE &&
           (rule.label().empty() || DiskLabel(server) == rule.label());
  });
  std::string why = LackOfClass(registry, rule);
  if (std::cmp_less(disks, fixed.fragments())) {
    why = absl::StrCat(fixed.ToString(), " needs ", fixed.fragments(), " disks, and ", rule.name(),
                       " would have ", disks);
  }
  if (why.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      why + "; add or label disks ('ballast disk label'), or lower --survive");
}

}  // namespace

std::set<std::string> ServersOfClass(const v1::Registry& registry, StorageClass of) {
  const ClassMap classes(registry);
  std::set<std::string> ids;
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (classes.IsHome(of, classes.TierOfLabel(DiskLabel(server)))) ids.insert(server.server_id());
  }
  return ids;
}

v1::ProtectionState::Class StateOfClass(const std::vector<MaintenanceClient::OfGroup>& groups,
                                        StorageClass of) {
  v1::ProtectionState::Class sum;
  for (const MaintenanceClient::OfGroup& group : groups) {
    for (const v1::ProtectionState::Class& part : group.maintenance.protection().classes()) {
      if (part.name() != StorageClassName(of)) continue;
      sum.set_name(part.name());
      ErasureProfile::Of(part).CopyTo(sum);
      sum.set_stored_bytes(sum.stored_bytes() + part.stored_bytes());
      sum.set_misplaced_bytes(sum.misplaced_bytes() + part.misplaced_bytes());
      sum.set_lost_objects(sum.lost_objects() + part.lost_objects());
    }
  }
  return sum;
}

Findings AssessClasses(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups) {
  using v1::Finding;
  Findings findings;
  for (const v1::ClassRule& rule : status.registry.settings().classes()) {
    const Remedy add_disks{rule.label().empty() ? "add disks"
                                                : "add disks with the label " + rule.label()};
    if (const std::string why = LackOfClass(status.registry, rule); !why.empty()) {
      findings.push_back(MakeFinding(
          Finding::CODE_CLASS_LACKS_DISKS, Finding::SEVERITY_WARNING, {},
          absl::StrCat("the class ", why, rule.label().empty() ? "" : ", so it uses all disks"),
          add_disks));
      continue;
    }
    if (rule.label().empty()) continue;
    const StorageClass of = StorageClassNamed(rule.name());
    const v1::Capacity space = MeasureCapacity(status, groups, of);
    const uint64_t used_pct =
        (space.used_bytes() - space.reclaimable_bytes()) / (space.total_bytes() / 100 + 1);
    if (used_pct >= kClassFillingPct) {
      findings.push_back(MakeFinding(Finding::CODE_CLASS_FILLING, Finding::SEVERITY_WARNING, {},
                                     absl::StrCat("the disks of the class ", rule.name(),
                                                  " are at least ", kClassFillingPct, "% full"),
                                     add_disks));
    }
    if (const uint64_t bytes = StateOfClass(groups, of).misplaced_bytes(); bytes > 0) {
      findings.push_back(
          MakeFinding(Finding::CODE_CLASS_MISPLACED, Finding::SEVERITY_NOTICE, {},
                      absl::StrCat(FormatBytes(bytes), " of the class ", rule.name(),
                                   " are on other disks, and move when those with the label ",
                                   rule.label(), " can take them")));
    }
  }
  return findings;
}

absl::Status CheckClassesKeepDisks(const v1::Registry& before, const v1::Registry& after) {
  for (const v1::ClassRule& rule : after.settings().classes()) {
    const std::string why = LackOfClass(after, rule);
    if (why.empty() || !LackOfClass(before, rule).empty()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("after this change, ", why, "; first change the class ('ballast class set')"));
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::UpdateSettingsRequest> PlanClass(const v1::Registry& registry,
                                                    v1::ClassRule rule,
                                                    const std::optional<v1::Protection>& protection,
                                                    std::optional<uint32_t> failures) {
  RETURN_IF_ERROR(ValidateClassName(rule.name()));
  RETURN_IF_ERROR(ValidateDiskLabel(rule.label()));
  const bool is_standard = StorageClassNamed(rule.name()) == StorageClass::kStandard;
  if (rule.expendable() && (is_standard || protection.has_value())) {
    return absl::InvalidArgumentError(is_standard
                                          ? "STANDARD cannot be expendable"
                                          : "--expendable excludes --survive and --erasure");
  }
  v1::UpdateSettingsRequest update;
  v1::Registry after = registry;
  if (protection.has_value()) {
    ASSIGN_OR_RETURN(update, PlanProtection(registry.settings(), *protection, failures));
    const uint32_t replicas = update.has_default_replicas()
                                  ? update.default_replicas()
                                  : registry.settings().default_replicas();
    if (is_standard) {
      after.mutable_settings()->set_default_replicas(replicas);
    } else {
      *rule.mutable_protection() = std::exchange(update, {}).set_protection();
      rule.mutable_protection()->set_failures(replicas - 1);
    }
  } else if (rule.expendable()) {
    rule.mutable_protection();
  }
  RETURN_IF_ERROR(
      CheckClassFits(after, rule, ErasureProfile::Of(protection.value_or(v1::Protection()))));
  auto& others = *after.mutable_settings()->mutable_classes();
  others.erase(std::remove_if(others.begin(), others.end(),
                              [&](const v1::ClassRule& old) { return old.name() == rule.name(); }),
               others.end());
  RETURN_IF_ERROR(CheckClassesKeepDisks(registry, after));
  *update.mutable_set_class() = std::move(rule);
  return update;
}

}  // namespace ballast::client
