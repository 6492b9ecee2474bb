// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "common/raft/log/log_rpcs.h"
#include "services/master/leader/member.h"

namespace ballast::master {

// The ChunkServerControl RPCs: hands every message to the leader on the master's executor and sends
// what comes back. One read and one write of a stream are under way at a time; a stream's next
// heartbeat is read when the last one is answered, so a flood of heartbeats waits in the network.
// Heartbeats without news may wait some milliseconds for others to be handed over together.
//
// Concurrency: methods on gRPC's threads.
// Ownership and lifetime: `member` outlives the service. Its executor must run until the gRPC server
// has shut down and end before the service; before that, the term's end closes all streams.
std::unique_ptr<grpc::Service> MakeHeartbeatService(Member& member, std::string cluster_id);

// The Migration RPCs: other groups fetch shards from the leader.
//
// Concurrency: methods on gRPC's threads. Lifetime: as MasterService.
std::unique_ptr<grpc::Service> MakeMigrationService(Member& member, LogRpcs::Facts facts);

}  // namespace ballast::master
