// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/client.h"

// Which machines a cluster has, and what runs where. Pure.

namespace ballast::client {

// What to call a chunk server in messages: its name, or its address if it has none. With several
// machines a path is preceded by its machine, as in "node2:/srv/disk1".
std::string QualifiedName(const v1::Registry& registry, const v1::RegisteredServer& server);

inline bool IsStaying(const v1::Node& node) {
  return node.state() != v1::NODE_STATE_LEAVING && node.state() != v1::NODE_STATE_REMOVED;
}

// The failure domains of a cluster. They are its zones; each ballastd is one unless --zone is given.
// Lifetime: `status` must outlive it.
class Machines {
 public:
  explicit Machines(const ClusterStatus& status);

  const std::set<std::string>& zones() const { return zones_; }
  // "machine" if every zone is exactly one machine, else "zone".
  const std::string& noun() const { return noun_; }
  // "machine node2", "zone rack1".
  std::string Describe(const std::string& zone) const;

  // Of the master or controller at `address`. None if its host has servers of several zones and no
  // node claims it. A host without chunk servers is a failure domain of its own.
  std::optional<std::string> ZoneOfMember(const std::string& address) const;
  // The ballastd that runs this master or controller, or this chunk server; null if there is none.
  const v1::Node* NodeOfMember(const std::string& address) const;
  const v1::Node* NodeOfServer(const std::string& server_id) const;
  // Null if there is none; it may have been removed.
  const v1::Node* NodeWithId(uint32_t node_id) const;

  // As QualifiedName, for a directory of the ballastd whose master is at `address`.
  std::string NameOfDisk(const std::string& address, const v1::NodeStorageStatus::Disk& disk) const;

 private:
  const ClusterStatus& status_;
  std::set<std::string> zones_;
  std::map<std::string, std::set<std::string>> zones_by_host_;
  std::string noun_ = "machine";
};

}  // namespace ballast::client
