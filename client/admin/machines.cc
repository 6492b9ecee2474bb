// SPDX-License-Identifier: Apache-2.0
#include "client/admin/machines.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/types/node_addresses.h"
#include "common/types/server_place.h"

namespace ballast::client {
namespace {

bool StoresData(const v1::RegisteredServer& server) {
  return !server.no_placement() && server.state() != v1::SERVER_STATE_REMOVED;
}

bool IsMemberOf(const v1::Node& node, const std::string& address) {
  return address == node.address() || address == WithPortOffset(node.address(), kMasterPortOffset);
}

}  // namespace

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
  const auto node = absl::c_find_if(status_.nodes, [&](const v1::Node& candidate) {
    return candidate.state() != v1::NODE_STATE_REMOVED && IsMemberOf(candidate, address);
  });
  return node == status_.nodes.end() ? nullptr : &*node;
}

const v1::Node* Machines::NodeOfServer(const std::string& server_id) const {
  const auto node = absl::c_find_if(status_.nodes, [&](const v1::Node& candidate) {
    return candidate.state() != v1::NODE_STATE_REMOVED &&
           absl::c_linear_search(candidate.server_ids(), server_id);
  });
  return node == status_.nodes.end() ? nullptr : &*node;
}

const v1::Node* Machines::NodeWithId(uint32_t node_id) const {
  const auto node = absl::c_find_if(
      status_.nodes, [&](const v1::Node& candidate) { return candidate.node_id() == node_id; });
  return node == status_.nodes.end() ? nullptr : &*node;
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
