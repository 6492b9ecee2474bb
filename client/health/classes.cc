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

// Why the class cannot have the profile that was set for it; empty if it can.
std::string LackForProfile(const v1::Registry& registry, const v1::ClassRule& rule) {
  const auto& of_store = registry.settings().protections();
  const bool is_standard = StorageClassNamed(rule.name()) == StorageClass::kStandard;
  const ErasureProfile fixed =
      ErasureProfile::Of(is_standard && !of_store.empty() ? of_store[0] : rule.protection());
  const auto disks = std::ranges::count_if(registry.servers(), [&](const auto& server) {
    return server.state() == v1::SERVER_STATE_ACTIVE && !WasReplaced(registry, server) &&
           (rule.label().empty() || DiskLabel(server) == rule.label());
  });
  if (!fixed.coded() || std::cmp_greater_equal(disks, fixed.fragments())) return "";
  return absl::StrCat(rule.name(), " needs ", fixed.fragments(), " disks",
                      rule.label().empty() ? "" : " with the label ", rule.label(), " for ",
                      fixed.ToString(), ", and the store has ", disks);
}

// Without a label and a protection, a class asks nothing of the disks that the store does not.
std::string LackOfClass(const v1::Registry& registry, const v1::ClassRule& rule) {
  if (rule.label().empty() && !rule.has_protection()) return "";
  const std::string why = WhyClassLacksDisks(registry, rule);
  return why.empty() ? LackForProfile(registry, rule) : why;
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
      const bool leaves =
          !rule.label().empty() && !WhyClassLacksDisks(status.registry, rule).empty();
      findings.push_back(MakeFinding(
          Finding::CODE_CLASS_LACKS_DISKS, Finding::SEVERITY_WARNING, {},
          absl::StrCat("the class ", why,
                       leaves ? ", so it uses all disks" : ", so it uses another layout"),
          add_disks));
      if (leaves) continue;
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
      findings.push_back(MakeFinding(
          Finding::CODE_CLASS_MISPLACED, Finding::SEVERITY_NOTICE, {},
          absl::StrCat("copies and fragments with ", FormatBytes(bytes), " of the class ",
                       rule.name(), " are on other disks, and move when those with the label ",
                       rule.label(), " can take them")));
    }
  }
  return findings;
}

void ForgetClass(absl::string_view name, v1::Settings& settings) {
  auto& classes = *settings.mutable_classes();
  const auto found = std::ranges::find(classes, name, &v1::ClassRule::name);
  if (found != classes.end()) classes.erase(found);
}

void SetStoreProtection(const v1::UpdateSettingsRequest& update, v1::Settings& settings) {
  if (update.has_default_replicas()) settings.set_default_replicas(update.default_replicas());
  if (!update.has_set_protection() || !update.set_protection().bucket().empty()) return;
  if (settings.protections().empty()) settings.add_protections();
  *settings.mutable_protections(0) = update.set_protection();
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

absl::StatusOr<v1::UpdateSettingsRequest> PlanClass(v1::Registry& registry, v1::ClassRule rule,
                                                    const std::optional<std::string>& erasure,
                                                    std::optional<uint32_t> failures) {
  RETURN_IF_ERROR(ValidateClassName(rule.name()));
  RETURN_IF_ERROR(ValidateDiskLabel(rule.label()));
  const bool is_standard = StorageClassNamed(rule.name()) == StorageClass::kStandard;
  const bool protects = erasure.has_value() || failures.has_value();
  if (rule.expendable() && (is_standard || protects)) {
    return absl::InvalidArgumentError(is_standard
                                          ? "STANDARD cannot be expendable"
                                          : "--expendable excludes --survive and --erasure");
  }
  v1::UpdateSettingsRequest update;
  v1::Registry after = registry;
  v1::Settings& settings = *after.mutable_settings();
  if (protects) {
    ASSIGN_OR_RETURN(const v1::Protection protection, ParseErasure(erasure.value_or("auto")));
    ASSIGN_OR_RETURN(update, PlanProtection(settings, protection, failures));
    if (is_standard) {
      SetStoreProtection(update, settings);
    } else {
      const uint32_t replicas =
          update.has_default_replicas() ? update.default_replicas() : settings.default_replicas();
      *rule.mutable_protection() = std::exchange(update, {}).set_protection();
      rule.mutable_protection()->set_failures(replicas - 1);
    }
  } else if (rule.expendable()) {
    rule.mutable_protection();
  }
  std::string why = LackForProfile(after, rule);
  if (why.empty()) why = LackOfClass(after, rule);
  if (!why.empty()) {
    return absl::FailedPreconditionError(
        why + "; add or label disks ('ballast disk label'), or choose another protection");
  }
  ForgetClass(rule.name(), settings);
  RETURN_IF_ERROR(CheckClassesKeepDisks(registry, after));
  *settings.add_classes() = *update.mutable_set_class() = std::move(rule);
  registry = std::move(after);
  return update;
}

}  // namespace ballast::client
