// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::standalone {

// Sets a chunk server of a leaving node to DRAINING or REMOVED, through the two calls to the shard
// controller. A machine that joins again may take the server over at any time, and activates it only
// once, so the change must not outlast a takeover.
//
// From feature level 10 on, the controller checks the owner. Below, the change is undone afterwards,
// which a crash or a long outage in between prevents.
//   VERSION_MISMATCH   the server no longer belongs to the node
absl::Status RetireServer(
    uint32_t node_id, const std::string& server_id, v1::ServerState state,
    absl::FunctionRef<absl::Status(const v1::SetServerStateRequest&)> set_state,
    absl::FunctionRef<absl::StatusOr<v1::ListNodesResponse>()> list_nodes);

}  // namespace ballast::standalone
