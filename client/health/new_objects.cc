// SPDX-License-Identifier: Apache-2.0
#include "client/health/new_objects.h"

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/health/classes.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/server_place.h"

namespace ballast::client {
namespace {

template <typename Place>
std::vector<uint32_t> DescendingCounts(const std::map<Place, uint32_t>& by_place) {
  auto counts = std::ranges::to<std::vector>(std::views::values(by_place));
  absl::c_sort(counts, std::greater<>());
  return counts;
}

// The fewest places that can hold `pieces`, with one in each directory and `per_place` in each place at most.
size_t FewestPlaces(const std::vector<uint32_t>& directories, size_t pieces, size_t per_place) {
  size_t places = 0;
  for (size_t held = 0; held < pieces && places < directories.size(); ++places) {
    held += std::min<size_t>(directories[places], per_place);
  }
  return places;
}

bool IsWritable(const DiskState& disk) { return disk.kind == DiskState::Kind::kWritable; }

bool IsWeakerClass(const v1::Settings& settings, const v1::ClassRule& rule) {
  return rule.expendable() ||
         (rule.has_protection() && rule.protection().failures() + 1 < settings.default_replicas());
}

// A class with a label may have fewer zones and devices than the store.
void LimitToClass(const ClusterStatus& status, const std::vector<DiskState>& disks,
                  const std::vector<MaintenanceClient::OfGroup>& groups, const v1::ClassRule& rule,
                  NewObjects::Fatal& fatal) {
  const StorageClass of = StorageClassNamed(rule.name());
  const std::set<std::string> own = ServersOfClass(status.registry, of);
  std::map<uint64_t, uint32_t> by_device;
  std::map<std::string, uint32_t> by_zone;
  for (const DiskState& disk : disks) {
    if (!own.contains(disk.server_id) || !disk.in_service()) continue;
    ++by_zone[disk.zone];
    if (!disk.lost()) ++by_device[disk.device_id];
  }
  const std::vector<uint32_t> zones = DescendingCounts(by_zone);
  const std::vector<uint32_t> devices = DescendingCounts(by_device);
  const auto limit = [&](uint32_t pieces, uint32_t fatal_pieces, uint32_t per_zone) {
    // With too few working disks, the class uses those of the store.
    if (absl::c_accumulate(devices, 0u) < pieces) return;
    fatal.zones = std::min(fatal.zones, FewestPlaces(zones, fatal_pieces, per_zone));
    fatal.devices = std::min(fatal.devices, FewestPlaces(devices, fatal_pieces, fatal_pieces));
  };
  const uint32_t replicas = rule.has_protection() ? rule.protection().failures() + 1
                                                  : status.registry.settings().default_replicas();
  limit(replicas, replicas, 1);
  if (const ErasureProfile profile = ErasureProfile::Of(StateOfClass(groups, of));
      profile.coded()) {
    limit(profile.fragments(), profile.parity + 1, SpreadLimit(zones, profile.fragments()));
  }
}

}  // namespace

std::vector<v1::Protection> WeakerBuckets(const v1::Settings& settings) {
  std::vector<v1::Protection> rules;
  for (const v1::Protection& rule : settings.protections()) {
    if (!rule.bucket().empty() && rule.failures() + 1 < settings.default_replicas()) {
      rules.push_back(rule);
    }
  }
  std::ranges::stable_sort(rules, {}, &v1::Protection::failures);
  return rules;
}

std::string DescribeWeakerBuckets(const v1::Settings& settings) {
  constexpr size_t kNamedMax = 3;
  const std::vector<v1::Protection> rules = WeakerBuckets(settings);
  std::string text;
  for (const v1::ClassRule& rule : settings.classes()) {
    if (rule.expendable() || !IsWeakerClass(settings, rule)) continue;
    absl::StrAppend(&text, text.empty() ? "" : ", ", "class ", rule.name(), " (survive ",
                    rule.protection().failures(), ")");
  }
  if (!rules.empty())
    absl::StrAppend(&text, text.empty() ? "" : ", ", "bucket", rules.size() > 1 ? "s" : "");
  for (size_t i = 0; i < std::min(rules.size(), kNamedMax); ++i) {
    absl::StrAppend(&text, i == 0 ? " " : ", ", rules[i].bucket(), " (survive ",
                    rules[i].failures(), ")");
  }
  if (rules.size() > kNamedMax) absl::StrAppend(&text, " and ", rules.size() - kNamedMax, " more");
  return text.empty() ? "" : "less protection is set for " + text;
}

NewObjects PredictNewObjects(const ClusterStatus& status, const std::vector<DiskState>& disks,
                             const std::vector<MaintenanceClient::OfGroup>& groups) {
  std::map<uint64_t, uint32_t> by_device;
  std::map<std::string, uint32_t> by_zone;
  std::set<std::pair<uint64_t, std::string>> zones_of_devices;
  std::set<std::string> zones;
  std::map<std::string, uint32_t> targets_by_zone;
  size_t targets = 0;
  size_t reliable = 0;
  // If no disk takes writes, the next objects go to those that recover first.
  const bool is_stopped = absl::c_none_of(disks, IsWritable);
  for (const DiskState& disk : disks) {
    if (!disk.lost() && disk.kind != DiskState::Kind::kDraining) ++by_zone[disk.zone];
    if (!(is_stopped ? disk.in_service() : IsWritable(disk))) continue;
    ++targets;
    ++targets_by_zone[disk.zone];
    ++by_device[disk.device_id];
    zones_of_devices.emplace(disk.device_id, disk.zone);
    if (is_stopped || disk.fails_writes) continue;
    ++reliable;
    zones.insert(disk.zone);
  }
  const v1::Settings& settings = status.registry.settings();
  NewObjects result;
  result.copies = std::min<size_t>(reliable, settings.default_replicas());
  result.zones = std::min(result.copies, zones.size());
  if (targets == 0 || settings.default_replicas() == 0) return result;

  // A write with fewer than min_replicas is refused.
  const size_t copies = std::min<size_t>(std::max<size_t>({reliable, settings.min_replicas(), 1}),
                                         settings.default_replicas());
  // Placement ignores devices, so within a zone the copies may land on the most crowded ones.
  const std::vector<uint32_t> devices = DescendingCounts(by_device);
  const bool zones_share_no_device = zones_of_devices.size() == devices.size();
  NewObjects::Fatal& fatal = result.fatal.emplace(NewObjects::Fatal{copies, copies, copies});
  const auto limit = [&](size_t pieces, size_t in_zones) {
    fatal.directories = std::min(fatal.directories, pieces);
    fatal.zones = std::min(fatal.zones, in_zones);
    fatal.devices = std::min(fatal.devices, std::max(FewestPlaces(devices, pieces, pieces),
                                                     zones_share_no_device ? in_zones : 0));
  };
  const size_t spread =
      is_stopped ? FewestPlaces(DescendingCounts(targets_by_zone), copies, copies) : zones.size();
  limit(std::min(copies, targets), std::clamp<size_t>(spread, 1, copies));

  const std::vector<uint32_t> zone_sizes = DescendingCounts(by_zone);
  std::set<std::string> weaker;
  for (const v1::Protection& rule : WeakerBuckets(settings)) weaker.insert(rule.bucket());
  for (const MaintenanceClient::OfGroup& group : groups) {
    for (const v1::ProtectionState::Profile& rule : group.maintenance.protection().profiles()) {
      const ErasureProfile profile = ErasureProfile::Of(rule);
      if (!profile.coded() || profile.fragments() > targets || weaker.contains(rule.bucket()))
        continue;
      limit(profile.parity + 1, FewestPlaces(zone_sizes, profile.parity + 1,
                                             SpreadLimit(zone_sizes, profile.fragments())));
    }
  }
  for (const v1::ClassRule& rule : settings.classes()) {
    if (!IsWeakerClass(settings, rule)) LimitToClass(status, disks, groups, rule, fatal);
  }
  return result;
}

}  // namespace ballast::client
