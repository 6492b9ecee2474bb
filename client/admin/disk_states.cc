// SPDX-License-Identifier: Apache-2.0
#include "client/admin/disk_states.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/health/cluster_nodes.h"
#include "common/types/cluster/nodes.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

using NodeDiskStatus = v1::NodeStorageStatus::Disk;

bool StoresData(const v1::RegisteredServer& server) {
  return !server.no_placement() && server.state() != v1::SERVER_STATE_REMOVED;
}

void ApplyLeaderView(const v1::ServerStatus& server, bool draining, DiskState& disk) {
  using Kind = DiskState::Kind;
  disk.device_id = server.device_id();
  disk.used_pct = server.utilization_pct();
  if (server.capacity_bytes() > 0) {
    disk.used_pct -= 100 * static_cast<double>(ReclaimableBytes(server)) /
                     static_cast<double>(server.capacity_bytes());
  }
  disk.fails_writes = server.fails_writes();
  const bool complains = !server.health().empty() && server.health() != "ok" && !server.loading();
  if (server.liveness() == v1::LIVENESS_DEAD) {
    disk.kind = Kind::kFailed;
    disk.problem =
        complains && server.health() != "stopping" ? server.health() : std::string(kServerIsSilent);
  } else if (server.liveness() == v1::LIVENESS_SUSPECT || complains) {
    disk.kind = Kind::kUnhealthy;
    disk.problem = complains ? server.health() : std::string(kServerIsSilent);
  } else if (server.liveness() == v1::LIVENESS_ALIVE && !server.loading()) {
    disk.kind = draining ? Kind::kDraining : IsDiskFull(server) ? Kind::kFull : Kind::kWritable;
  }
}

// The directory of a ballastd that is, or was, this server's. Null if there is none.
const NodeDiskStatus* FindNodeDisk(const ClusterStatus& status,
                                   const v1::RegisteredServer& server) {
  const NodeDiskStatus* same_path = nullptr;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const NodeDiskStatus& disk : member.status->node_storage().disks()) {
      if (disk.server_id() == server.server_id()) return &disk;
      if (disk.path() == server.name() && OnSameHost(member.address, server.address())) {
        same_path = &disk;
      }
    }
  }
  return same_path;
}

// What is known about the servers of one node.
struct NodeContact {
  bool member_responds = false;
  bool member_silent = false;
  bool disk_reports = false;
  bool disk_silent = false;
  bool disk_reachable = false;  // it reports, and no node has found its port closed
  bool all_disks_closed = true;
};

}  // namespace

std::map<std::string, const v1::ServerStatus*> ReportedServers(const ClusterStatus& status) {
  std::map<std::string, const v1::ServerStatus*> reported;
  if (status.servers.ok()) {
    for (const v1::ServerStatus& server : *status.servers) reported[server.server_id()] = &server;
  }
  return reported;
}

std::set<const v1::Node*> SilentNodes(const ClusterStatus& status) {
  const Machines machines(status);
  std::map<const v1::Node*, NodeContact> contacts;
  std::set<std::string> closed;
  const auto note = [&](const auto& member) {
    NodeContact& contact = contacts[machines.NodeOfMember(member.address)];
    (member.status.ok() ? contact.member_responds : contact.member_silent) = true;
  };
  for (const ControllerStatus& controller : status.controllers) note(controller);
  for (const MemberStatus& member : status.members) {
    note(member);
    if (!member.status.ok()) continue;
    const auto& unreachable = member.status->node_storage().unreachable();
    closed.insert(unreachable.begin(), unreachable.end());
  }
  const auto reported = ReportedServers(status);
  for (const v1::RegisteredServer& server : status.registry.servers()) {
    if (!StoresData(server)) continue;
    DiskState disk;
    if (const auto it = reported.find(server.server_id()); it != reported.end()) {
      ApplyLeaderView(*it->second, /*draining=*/false, disk);
    }
    const bool silent = disk.problem == kServerIsSilent;
    const bool reports = !silent && !disk.lost() && disk.kind != DiskState::Kind::kStarting;
    NodeContact& contact = contacts[machines.NodeOfServer(server.server_id())];
    contact.disk_silent |= silent;
    contact.disk_reports |= reports;
    // Only the ports of active disks are tested.
    if (server.state() == v1::SERVER_STATE_DRAINING) continue;
    contact.disk_reachable |= reports && !closed.contains(server.address());
    contact.all_disks_closed &= closed.contains(server.address());
  }
  std::set<const v1::Node*> nodes;
  for (const auto& [node, contact] : contacts) {
    if (node == nullptr || contact.member_responds) continue;
    const bool port_closed = closed.contains(node->address()) ||
                             closed.contains(WithPortOffset(node->address(), kMasterPortOffset));
    if (port_closed && contact.disk_reachable) continue;  // a firewall blocks some of its ports
    if (contact.member_silent || (port_closed && contact.all_disks_closed) ||
        (contact.disk_silent && !contact.disk_reports)) {
      nodes.insert(node);
    }
  }
  return nodes;
}

std::string StartingText(const std::vector<DiskState>& disks) {
  size_t count = 0;
  std::string name;
  for (const DiskState& disk : disks) {
    if (disk.kind != DiskState::Kind::kStarting) continue;
    ++count;
    name = disk.name;
  }
  if (count == 0) return "";
  return "starting: waiting for " + (count == 1 ? name : std::to_string(count) + " disks");
}

void AddWriteFailures(const v1::ListServersResponse& other,
                      std::vector<v1::ServerStatus>& servers) {
  std::set<std::string> reliable;
  for (const v1::ServerStatus& server : other.servers()) {
    DiskState disk;
    ApplyLeaderView(server, /*draining=*/false, disk);
    if (disk.kind == DiskState::Kind::kWritable && !disk.fails_writes)
      reliable.insert(server.server_id());
  }
  for (v1::ServerStatus& server : servers) {
    if (!reliable.contains(server.server_id())) server.set_fails_writes(true);
  }
}

void AddDeletedBytes(const v1::ListServersResponse& other, std::vector<v1::ServerStatus>& servers) {
  std::map<std::string, uint64_t> deleted;
  for (const v1::ServerStatus& server : other.servers())
    deleted[server.server_id()] = server.deleted_bytes();
  for (v1::ServerStatus& server : servers)
    server.set_deleted_bytes(server.deleted_bytes() + deleted[server.server_id()]);
}

uint64_t ReclaimableBytes(const v1::ServerStatus& server) {
  return std::min(server.used_bytes(), server.deleted_bytes() + server.compacting_bytes());
}

uint64_t AvailableBytes(const v1::ServerStatus& server) {
  const uint64_t capacity = server.capacity_bytes();
  // A server behind the JSON gateway does not report how much of its free space it would use.
  const uint64_t free = server.has_available_bytes()
                            ? server.available_bytes()
                            : capacity - std::min(capacity, server.used_bytes());
  return free + ReclaimableBytes(server);
}

bool IsDiskFull(const v1::ServerStatus& server) {
  constexpr uint64_t kSmallBytes = uint64_t{8} << 20;
  uint64_t least = std::min<uint64_t>(kChunkBytesMax, server.capacity_bytes() / 10);
  // Without available_bytes, the figure includes the space that the server leaves free.
  if (server.has_available_bytes())
    least = std::min(least, std::max(server.capacity_bytes() / 64, kSmallBytes));
  return AvailableBytes(server) < least;
}

std::vector<DiskState> DiskStates(const ClusterStatus& status) {
  const auto reported = ReportedServers(status);
  const Machines machines(status);
  const std::set<const v1::Node*> silent_nodes = SilentNodes(status);
  std::vector<DiskState> disks;
  std::set<const NodeDiskStatus*> covered;
  // Newest first: a failed path belongs to the last server that was registered with it.
  for (int i = status.registry.servers_size() - 1; i >= 0; --i) {
    const v1::RegisteredServer& server = status.registry.servers(i);
    const NodeDiskStatus* const node_disk = FindNodeDisk(status, server);
    const bool same_id = node_disk != nullptr && node_disk->server_id() == server.server_id();
    if (same_id) covered.insert(node_disk);
    if (!StoresData(server)) continue;
    DiskState& disk = disks.emplace_back();
    disk.name = QualifiedName(status.registry, server);
    disk.zone = server.zone();
    disk.server_id = server.server_id();
    if (const auto it = reported.find(server.server_id()); it != reported.end()) {
      ApplyLeaderView(*it->second, server.state() == v1::SERVER_STATE_DRAINING, disk);
    }
    if (silent_nodes.contains(machines.NodeOfServer(server.server_id()))) {
      if (!disk.lost()) disk.kind = DiskState::Kind::kUnhealthy;
      disk.problem = std::string(kServerIsSilent);
    } else if (node_disk != nullptr && !same_id &&
               (!node_disk->server_id().empty() || !covered.insert(node_disk).second)) {
      disk.kind = DiskState::Kind::kReplaced;
    } else if (node_disk != nullptr && !node_disk->problem().empty()) {
      disk.kind = DiskState::Kind::kFailed;
      disk.problem = node_disk->problem();
    }
    if (disk.kind == DiskState::Kind::kFailed && server.state() == v1::SERVER_STATE_DRAINING) {
      disk.kind = DiskState::Kind::kRetired;
    }
  }
  std::reverse(disks.begin(), disks.end());
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const NodeDiskStatus& disk : member.status->node_storage().disks()) {
      if (disk.problem().empty() || covered.contains(&disk)) continue;
      disks.push_back({machines.NameOfDisk(member.address, disk), "", disk.device_id(),
                       DiskState::Kind::kFailed, disk.problem()});
    }
  }
  return disks;
}

std::string QualifiedName(const v1::Registry& registry, const v1::RegisteredServer& server) {
  if (server.name().empty()) return server.address();
  if (!absl::StartsWith(server.name(), "/")) return server.name();
  bool several_machines = false;
  bool zone_is_machine = !server.zone().empty();
  for (const v1::RegisteredServer& other : registry.servers()) {
    if (!StoresData(other) || OnSameMachine(server, other)) continue;
    several_machines = true;
    zone_is_machine &= other.zone() != server.zone();
  }
  if (!several_machines) return server.name();
  return absl::StrCat(
      zone_is_machine ? absl::string_view(server.zone()) : HostOfAddress(server.address()), ":",
      server.name());
}

Machines::Machines(const ClusterStatus& status) : status_(status) {
  std::map<std::string, std::set<std::string>> machines_by_zone;
  for (const v1::RegisteredServer& server : status.registry.servers()) {
    if (!StoresData(server)) continue;
    const std::string host(HostOfAddress(server.address()));
    const v1::Node* const node = NodeOfServer(server.server_id());
    zones_.insert(server.zone());
    zones_by_host_[host].insert(server.zone());
    machines_by_zone[server.zone()].insert(node != nullptr ? node->name() : host);
  }
  for (const auto& [zone, machines] : machines_by_zone) {
    if (machines.size() > 1) noun_ = "zone";
  }
}

std::string Machines::Describe(const std::string& zone) const {
  return zone.empty() ? absl::StrCat("the unnamed ", noun_) : absl::StrCat(noun_, " ", zone);
}

std::optional<std::string> Machines::ZoneOfMember(const std::string& address) const {
  if (const v1::Node* const node = NodeOfMember(address)) return node->zone();
  const std::string host(HostOfAddress(address));
  const auto zones = zones_by_host_.find(host);
  if (zones == zones_by_host_.end()) return host;
  return zones->second.size() == 1 ? std::optional(*zones->second.begin()) : std::nullopt;
}

const v1::Node* Machines::NodeOfMember(const std::string& address) const {
  return FindIf(status_.nodes, [&](const v1::Node& node) {
    return node.state() != v1::NODE_STATE_REMOVED &&
           (address == node.address() ||
            address == WithPortOffset(node.address(), kMasterPortOffset));
  });
}

const v1::Node* Machines::NodeOfServer(const std::string& server_id) const {
  return FindIf(status_.nodes, [&](const v1::Node& node) {
    return node.state() != v1::NODE_STATE_REMOVED &&
           absl::c_linear_search(node.server_ids(), server_id);
  });
}

const v1::Node* Machines::NodeWithId(uint32_t node_id) const {
  return FindIf(status_.nodes, [&](const v1::Node& node) { return node.node_id() == node_id; });
}

std::string Machines::NameOfDisk(const std::string& address,
                                 const v1::NodeStorageStatus::Disk& disk) const {
  v1::RegisteredServer place;
  place.set_address(address);
  place.set_zone(ZoneOfMember(address).value_or(""));
  for (const v1::RegisteredServer& server : status_.registry.servers()) {
    if (server.server_id() == disk.server_id()) place = server;
  }
  place.set_name(disk.path());
  return QualifiedName(status_.registry, place);
}

}  // namespace ballast::client
