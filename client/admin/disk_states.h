// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "client/client.h"
#include "common/types/cluster/server_place.h"

namespace ballast::client {

// Combines what the registry, a leader and each ballastd know about data directories. Pure.

struct DiskState {
  enum class Kind {
    kWritable,
    kDraining,
    kFull,
    kStarting,   // has not reported yet
    kUnhealthy,  // late heartbeats or write errors; its copies may still be readable
    kFailed,
    kReplaced,  // still registered, but another disk has taken its path
    kRetired,   // was draining and is gone; what it still held shows as missing copies
  };

  std::string name;        // with its machine, if there are several
  std::string server_id;   // empty: it has no registered chunk server
  uint64_t device_id = 0;  // 0: unknown
  Kind kind = Kind::kStarting;
  std::string problem;  // kUnhealthy and kFailed
  std::string zone = {};
  double used_pct = 0;        // without reclaimable space
  bool fails_writes = false;  // some group's new chunks may do without it

  bool lost() const {
    return kind == Kind::kFailed || kind == Kind::kReplaced || kind == Kind::kRetired;
  }
  // It takes writes, or will once it has recovered.
  bool in_service() const {
    return kind != Kind::kDraining && kind != Kind::kReplaced && kind != Kind::kRetired;
  }
};

inline constexpr absl::string_view kServerIsSilent = "it does not respond";

// What a leader says of each server, by id. The result points into `status`.
std::map<std::string, const v1::ServerStatus*> ReportedServers(const ClusterStatus& status);

// The nodes that do not respond. The leader may still count their disks as alive, or, if it is new,
// wait for them to report. The result points into `status`.
std::set<const v1::Node*> SilentNodes(const ClusterStatus& status);

// Every chunk server that stores data and is not removed, then failed disks without one.
std::vector<DiskState> DiskStates(const ClusterStatus& status);

// "starting: waiting for 6 disks"; empty if all have reported.
std::string StartingText(const std::vector<DiskState>& disks);

// Sets fails_writes of the `servers` that the leader of another group places no chunks on.
void AddWriteFailures(const v1::ListServersResponse& other, std::vector<v1::ServerStatus>& servers);

// Adds the deleted_bytes of another group.
void AddDeletedBytes(const v1::ListServersResponse& other, std::vector<v1::ServerStatus>& servers);

// The part of used_bytes that deleted objects take, and that writes can have.
uint64_t ReclaimableBytes(const v1::ServerStatus& server);

// The free space that the server would use, plus ReclaimableBytes.
uint64_t AvailableBytes(const v1::ServerStatus& server);

// No space for a whole chunk. Small disks are full below a share of their capacity instead.
bool IsDiskFull(const v1::ServerStatus& server);

// Which machines a cluster has, and what runs where. Pure.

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
