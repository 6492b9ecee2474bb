// SPDX-License-Identifier: Apache-2.0
#include "client/admin/new_objects.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/erasure_profile.h"
#include "common/types/usable_bytes.h"

namespace ballast::client {
namespace {

template <typename Place>
std::vector<uint32_t> DescendingCounts(const std::map<Place, uint32_t>& by_place) {
  std::vector<uint32_t> counts;
  counts.reserve(by_place.size());
  for (const auto& [place, count] : by_place) counts.push_back(count);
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

}  // namespace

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
  size_t copies = std::min<size_t>(std::max<size_t>({reliable, settings.min_replicas(), 1}),
                                   settings.default_replicas());
  for (const v1::Protection& rule : settings.protections()) {
    if (!rule.bucket().empty()) copies = std::min<size_t>(copies, rule.failures() + 1);
  }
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
  for (const MaintenanceClient::OfGroup& group : groups) {
    for (const v1::ProtectionState::Profile& rule : group.maintenance.protection().profiles()) {
      const ErasureProfile profile = ErasureProfile::Of(rule);
      if (!profile.coded() || profile.fragments() > targets) continue;
      limit(profile.parity + 1, FewestPlaces(zone_sizes, profile.parity + 1,
                                             SpreadLimit(zone_sizes, profile.fragments())));
    }
  }
  return result;
}

}  // namespace ballast::client
