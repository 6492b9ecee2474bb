// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/raft/replicated_log.h"
#include "common/types/limits.h"

namespace grpc {
class Service;
}  // namespace grpc

namespace ballast::security {
class SecurityStore;
}  // namespace ballast::security

namespace ballast::shardctl {

// What the shardctl program was told. Values are validated where they are used: by
// FormatMemberFolder and Server::Start.
struct Options {
  enum class Verb { kFormat, kGrow, kRun, kRecover };
  Verb verb = Verb::kRun;
  std::string folder;

  // format; of these grow has the voters, and recover the cluster id
  std::string cluster_id;  // empty: a new one
  uint32_t shards = kShardsDefault;
  uint32_t node_id = 1;
  std::vector<std::string> voters = {"1=127.0.0.1:7400"};
  // Format a spare, which is no member until a leader adds it. `voters` has only this node.
  bool join = false;
  std::string out;  // for the credentials of a new cluster (founding.h)

  // run
  // The address that this process gives to others. Empty: its address in the membership.
  std::string advertise;
  std::string listen;       // empty: this node's address
  std::string credentials;  // a directory; empty: the default
  // The process's credentials; outlives the server. Null: the cluster cannot be secured.
  security::SecurityStore* security = nullptr;
  absl::Duration election_timeout = kElectionTimeoutDefault;
  std::string metrics_address;  // for the program's exporter; empty: none
  // Of ballastd, on the same port; they outlive the server.
  std::vector<grpc::Service*> node_services = {};
  uint64_t memory_bytes = 0;  // for AdoptMemoryBudget
};

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv);

}  // namespace ballast::shardctl
