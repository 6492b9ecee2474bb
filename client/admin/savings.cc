// SPDX-License-Identifier: Apache-2.0
#include "client/admin/savings.h"

#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/types/node_addresses.h"
#include "common/types/profile_choice.h"

namespace ballast::client {
namespace {

// Replicas if the mode compact would survive less than they do.
ErasureProfile CompactProfileOf(const ClusterStatus& status, const std::vector<DiskState>& disks) {
  std::map<std::string, const v1::ServerStatus*> reported;
  for (const v1::ServerStatus& server : *status.servers) reported[server.server_id()] = &server;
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
