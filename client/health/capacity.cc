// SPDX-License-Identifier: Apache-2.0
#include "client/health/capacity.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/health/classes.h"
#include "common/base/byte_units.h"
#include "common/types/chunks/profile_choice.h"
#include "common/types/cluster/class_map.h"
#include "common/types/cluster/server_place.h"

namespace ballast::client {
namespace {

struct DiskInService {
  const v1::ServerStatus* server;
  std::string domain;
  bool accepts;
};

// By device and size for the directories of a ballastd, each of which reports its whole file
// system; otherwise by server id.
using FileSystems =
    std::map<std::tuple<uint64_t, uint64_t, std::string>, std::vector<DiskInService>>;

// How many disks each failure domain has.
using DisksByDomain = std::map<std::string, uint32_t>;

// Also counts the disks that the masters expect to work again, which is how they spread a stripe.
FileSystems FileSystemsInService(const ClusterStatus& status, std::optional<StorageClass> of,
                                 bool& starting, DisksByDomain& expected) {
  const std::set<std::string> of_class =
      of.has_value() ? ServersOfClass(status.registry, *of) : std::set<std::string>();
  const std::set<std::string> of_nodes = ServersOfNodes(status);
  auto reported = ReportedServers(status);
  FileSystems file_systems;
  for (const DiskState& disk : DiskStates(status)) {
    using Kind = DiskState::Kind;
    starting |= disk.kind == Kind::kStarting;
    const v1::ServerStatus* const server = reported[disk.server_id];
    if (server == nullptr || !disk.in_service()) continue;
    if (of.has_value() && !of_class.contains(disk.server_id)) continue;
    const std::string domain =
        disk.zone.empty() ? std::string(HostOfAddress(server->address())) : disk.zone;
    ++expected[domain];
    if (disk.lost()) continue;
    const bool shares = server->device_id() != 0 && of_nodes.contains(disk.server_id);
    file_systems[{server->device_id(), server->capacity_bytes(), shares ? "" : disk.server_id}]
        .push_back({server, domain, disk.kind == Kind::kWritable || disk.kind == Kind::kFull});
  }
  return file_systems;
}

std::vector<uint32_t> CountsOf(const DisksByDomain& disks) {
  return std::ranges::to<std::vector>(std::views::values(disks));
}

// Replicas as 1 + m. None if the store has protections and no leader said what they mean.
std::optional<ErasureProfile> ProfileOfNewObjects(
    const v1::Registry& registry, const std::vector<MaintenanceClient::OfGroup>& groups,
    StorageClass of, const std::vector<uint32_t>& accepting,
    const std::vector<uint32_t>& expected) {
  const v1::Settings& settings = registry.settings();
  if (!settings.protections().empty() && groups.empty()) return std::nullopt;
  const size_t disks = absl::c_accumulate(accepting, size_t{0});
  const auto fits = [&](uint32_t fragments) {
    return fragments <= disks &&
           SpreadLimit(accepting, fragments) <= SpreadLimit(expected, fragments);
  };
  if (of != StorageClass::kStandard) {
    const ErasureProfile profile = ErasureProfile::Of(StateOfClass(groups, of));
    if (profile.coded() && fits(profile.fragments())) return profile;
    return ErasureProfile{
        1, ClassMap(registry).replicas(of).value_or(settings.default_replicas()) - 1};
  }
  for (const MaintenanceClient::OfGroup& group : groups) {
    for (const v1::ProtectionState::Profile& rule : group.maintenance.protection().profiles()) {
      const ErasureProfile profile = ErasureProfile::Of(rule);
      if (rule.bucket().empty() && profile.coded() && fits(profile.fragments())) return profile;
    }
  }
  const size_t copies = std::max<size_t>(std::min<size_t>(disks, settings.default_replicas()),
                                         settings.min_replicas());
  return ErasureProfile{1, static_cast<uint32_t>(std::max<size_t>(copies, 1) - 1)};
}

}  // namespace

std::set<std::string> ServersOfNodes(const ClusterStatus& status) {
  std::set<std::string> of_nodes;
  for (const v1::Node& node : status.nodes) {
    of_nodes.insert(node.server_ids().begin(), node.server_ids().end());
  }
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const auto& disk : member.status->node_storage().disks()) {
      of_nodes.insert(disk.server_id());
    }
  }
  return of_nodes;
}

v1::Capacity MeasureCapacity(const ClusterStatus& status,
                             const std::vector<MaintenanceClient::OfGroup>& groups,
                             std::optional<StorageClass> of) {
  v1::Capacity capacity;
  if (!status.servers.ok()) return capacity;
  bool starting = false;
  DisksByDomain expected;
  DisksByDomain accepting;
  std::map<std::string, std::vector<uint64_t>> free_by_domain;
  for (const auto& [key, disks] : FileSystemsInService(status, of, starting, expected)) {
    const v1::ServerStatus& server = *disks.front().server;
    capacity.set_total_bytes(capacity.total_bytes() + server.capacity_bytes());
    capacity.set_used_bytes(capacity.used_bytes() + server.used_bytes());
    for (const DiskInService& disk : disks) {
      const uint64_t own = ReclaimableBytes(*disk.server);
      capacity.set_reclaimable_bytes(
          std::min(capacity.reclaimable_bytes() + own, capacity.used_bytes()));
      if (!disk.accepts) continue;
      free_by_domain[disk.domain].push_back((AvailableBytes(*disk.server) - own) / disks.size() +
                                            own);
      ++accepting[disk.domain];
    }
  }
  const std::vector<uint32_t> counts = CountsOf(accepting);
  const std::optional<ErasureProfile> profile = ProfileOfNewObjects(
      status.registry, groups, of.value_or(StorageClass::kStandard), counts, CountsOf(expected));
  if (starting || !status.controller.ok() || !profile.has_value()) return capacity;

  FailureDomains free;
  for (const auto& [domain, disks] : free_by_domain) free.push_back(disks);
  const uint32_t per_domain = SpreadLimit(counts, profile->fragments());
  capacity.set_usable_bytes(
      static_cast<uint64_t>(std::llround(UsableBytes(free, *profile, per_domain))));
  capacity.set_data_fragments(profile->data);
  capacity.set_parity_fragments(profile->parity);
  return capacity;
}

namespace {

// Replicas if the mode compact would survive less than they do.
ErasureProfile CompactProfileOf(const ClusterStatus& status, const std::vector<DiskState>& disks) {
  auto reported = ReportedServers(status);
  std::map<std::string, std::vector<uint64_t>> by_domain;
  std::set<std::pair<std::string, std::string>> machines;
  for (const DiskState& disk : disks) {
    const v1::ServerStatus* const server = reported[disk.server_id];
    const bool stays =
        disk.kind == DiskState::Kind::kWritable || disk.kind == DiskState::Kind::kFull;
    if (!stays || server == nullptr || server->capacity_bytes() == 0) continue;
    const std::string host(HostOfAddress(server->address()));
    by_domain[disk.zone.empty() ? host : disk.zone].push_back(server->capacity_bytes());
    machines.emplace(disk.zone, host);
  }
  FailureDomains domains;
  for (auto& [name, capacities] : by_domain) domains.push_back(std::move(capacities));
  const uint32_t failures = status.registry.settings().default_replicas() - 1;
  const ErasureProfile compact = ChooseCompactProfile(domains, machines.size(), failures);
  return compact == ChooseProfile(domains, failures) ? compact : ErasureProfile();
}

}  // namespace

std::optional<v1::Finding> AssessSavings(const ClusterStatus& status,
                                         const std::vector<DiskState>& disks,
                                         const std::vector<MaintenanceClient::OfGroup>& groups) {
  const v1::Settings& settings = status.registry.settings();
  const bool is_ballastd = absl::c_any_of(status.members, [](const MemberStatus& member) {
    return member.status.ok() && member.status->has_node_storage();
  });
  if (!is_ballastd || groups.empty() || !status.servers.ok() || !settings.protections().empty()) {
    return std::nullopt;
  }
  const ErasureProfile compact = CompactProfileOf(status, disks);
  const double before = settings.default_replicas();
  const double after = DiskBytesPerByte(compact, settings.default_replicas());
  if (after >= before) return std::nullopt;

  uint64_t bytes = 0;
  for (const MaintenanceClient::OfGroup& group : groups) {
    for (const v1::LayoutUsage& usage : group.maintenance.protection().layouts()) {
      if (!ErasureProfile::Of(usage).coded()) bytes += usage.bytes();
    }
  }
  const auto freed = static_cast<uint64_t>(static_cast<double>(bytes) * (before - after));
  return MakeFinding(
      v1::Finding::CODE_SPACE_SAVINGS, v1::Finding::SEVERITY_NOTICE, {},
      absl::StrFormat("%s erasure coding would take %.2f instead of %.2f bytes of disk per byte of "
                      "large objects%s, and the store would survive the same",
                      compact.ToString(), after, before,
                      freed == 0 ? "" : absl::StrCat(" and free up to ", FormatBytes(freed))),
      {"to convert in the background", "ballast protection --erasure compact"});
}

}  // namespace ballast::client
