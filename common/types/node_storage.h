// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "protos/findings.pb.h"

namespace ballast {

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

}  // namespace ballast
