// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

// The result of Client::Status.

namespace ballast::client {

enum class MemberRole {
  kVoter,
  kLearner,  // receives the log and does not vote
  kSpare,    // still listed somewhere, but no member of its group
};

const char* MemberRoleName(MemberRole role);

// One member of a group of masters, or why it could not be asked.
struct MemberStatus {
  uint32_t group = 0;
  std::string address;
  absl::StatusOr<v1::GetGroupStatusResponse> status;
  MemberRole role = MemberRole::kVoter;
};

// The same of a shard controller.
struct ControllerStatus {
  std::string address;
  absl::StatusOr<v1::GetControllerStatusResponse> status;
  MemberRole role = MemberRole::kVoter;
};

struct ClusterStatus {
  std::string cluster_id;
  uint32_t shard_count = 0;
  uint64_t config_version = 0;  // 0: no group has joined yet or, without a controller, not known
  std::vector<MemberStatus> members = {};          // the masters, group by group
  std::vector<ControllerStatus> controllers = {};  // by node id
  // Why no shard controller serves; the configuration is then the last one known, and the registry
  // has the servers that a master knows, and no settings.
  absl::Status controller = {};
  v1::Registry registry = {};
  // As one group's leader sees them.
  absl::StatusOr<std::vector<v1::ServerStatus>> servers = absl::UnknownError("not asked");
  // Empty if the cluster is not made of joined ballastd, or the caller's role may not list them.
  std::vector<v1::Node> nodes = {};
  v1::SecurityMode security_mode = v1::SECURITY_MODE_OPEN;
  bool accepts_anyone = false;  // plain-text callers of any user and machine are served
  // Ids of the nodes whose credentials are revoked, as those of all other nodes are after a restore.
  std::set<uint32_t> locked_out_nodes = {};
};

}  // namespace ballast::client
