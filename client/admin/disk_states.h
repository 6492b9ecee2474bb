// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "client/client.h"
#include "common/types/server_place.h"

// Combines what the registry, a leader and each ballastd know about data directories. Pure.

namespace ballast::client {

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

using ::ballast::OnSameHost;

}  // namespace ballast::client
