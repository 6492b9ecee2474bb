// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/ip_network.h"
#include "common/types/error.h"
#include "protos/findings.pb.h"
#include "protos/maintenance.pb.h"

namespace ballast {

// The ports of a ballastd are consecutive: its controller, its master, then one for each disk.

inline constexpr size_t kMasterPortOffset = 1;
inline constexpr size_t kFirstDiskPortOffset = 2;

inline std::string WithHost(const std::string& address, const std::string& host) {
  return host + address.substr(HostOfAddress(address).size());
}

inline std::string WithPortOffset(const std::string& address, size_t offset) {
  return absl::StrCat(HostOfAddress(address), ":", PortOfAddress(address) + offset);
}

inline bool IsLoopbackAddress(const std::string& address) {
  const absl::string_view host = HostOfAddress(address);
  return absl::StartsWith(host, "127.") || host == "localhost" || host == "[::1]";
}

// A name is the default zone, and may get a suffix to make it unique.
inline constexpr size_t kNodeNameBytesMax = 48;
inline constexpr size_t kZoneNameBytesMax = 64;

inline bool IsNameCharacter(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
}

inline absl::Status ValidateZone(absl::string_view zone) {
  if (zone.size() <= kZoneNameBytesMax && std::all_of(zone.begin(), zone.end(), IsNameCharacter)) {
    return absl::OkStatus();
  }
  return InvalidArgument("a zone must be at most 64 letters, digits and ._-");
}

inline absl::Status ValidateNodeName(absl::string_view name) {
  if (!name.empty() && name.size() <= kNodeNameBytesMax && ValidateZone(name).ok()) {
    return absl::OkStatus();
  }
  return InvalidArgument("a node name must be 1 to 48 letters, digits and ._-");
}

// One directory that ballastd was given, or that its store had before.
struct NodeDisk {
  enum class Metadata {
    kNone,     // holds no copy that counts
    kSyncing,  // is receiving a copy
    kCurrent,  // holds every acknowledged change of the master's and the controller's logs
  };

  std::string path;       // absolute; also the name of its chunk server
  std::string server_id;  // of its chunk server; empty if that is not running
  uint64_t device = 0;    // equal for directories on one device; 0: unknown
  Metadata metadata = Metadata::kNone;
  std::string problem;  // why the disk is failed or missing, for people; empty: healthy
  std::vector<std::string> lacks = {};  // what a survivor needs besides the metadata, for people
  uint64_t metadata_bytes = 0;          // of the store's files other than chunks; 0: unknown
};

// Of a finding that a background job reports.
inline v1::Finding::Severity SeverityOfJobFinding(v1::Finding::Code code) {
  return code == v1::Finding::CODE_MASTER_KEY_MISSING ? v1::Finding::SEVERITY_DEGRADED
                                                      : v1::Finding::SEVERITY_WARNING;
}

// A finding of `ballast status` about something that only the node knows.
struct NodeReport {
  v1::Finding::Code code = v1::Finding::CODE_UNSPECIFIED;
  v1::Finding::Severity severity = v1::Finding::SEVERITY_WARNING;
  std::string text;
  std::string remedy = {};
  std::string command = {};  // that the remedy leads up to
};

// The disks of a ballastd process, and where its metadata is stored now.
struct NodeStorage {
  std::vector<NodeDisk> disks;
  uint32_t metadata_copies_wanted = 1;
  std::string backup_problem = {};  // why the last automatic backup failed
  std::vector<std::string> unreachable =
      {};  // host:port of servers that the node cannot connect to
  std::vector<NodeReport> reports = {};
};

// Thread-safe; never waits for a disk.
using NodeStorageSource = std::function<NodeStorage()>;

// When a disk of ballastd is still needed for its metadata. Pure.

// True if the disk is healthy, lacks nothing and holds every acknowledged change.
bool HoldsCurrentMetadata(const v1::NodeStorageStatus::Disk& disk);

// True if the disk is healthy, and its metadata does not count because it lacks something else that a survivor needs.
bool HoldsIncompleteCopy(const v1::NodeStorageStatus::Disk& disk);

// True if the node has such a disk, and none that counts.
bool HasOnlyIncompleteCopies(const v1::NodeStorageStatus& node);

// Marks drains as unfinished whose disks hold metadata of `node`, and says why.
void HoldDrainsForMetadata(const v1::NodeStorageStatus& node, v1::GetMaintenanceResponse& state);

// How many voters each group of a cluster of ballastd should have.
inline size_t VotersFor(size_t machines) {
  if (machines >= 5) return 5;
  return machines >= 3 ? 3 : 1;
}

// Limits of the master groups in a cluster of ballastd (docs/operations/cluster.md#master-groups).

// The voters of each group, if there are several.
inline constexpr size_t kSeatsPerGroup = 5;
// Every chunk server reports to every group, and every listing asks each.
inline constexpr uint32_t kAutomaticGroupsMax = 16;
inline constexpr uint32_t kFixedGroupsMax = 64;

}  // namespace ballast
