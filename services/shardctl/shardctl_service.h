// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>

#include "common/security/security_directory.h"
#include "protos/membership_service.pb.h"
#include "services/shardctl/control/watch_calls.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/log_calls.h"

namespace ballast::shardctl {

// The controller's services over the replicated log, as LogCalls does it.
//
// Concurrency: RPC methods on gRPC's threads; machine, rings and watches on the executor.
// Ownership: all references must outlive the service.

// The ShardControl RPCs.
std::unique_ptr<grpc::Service> MakeShardctlService(
    LogCalls& calls, const ConfigMachine& machine, WatchCalls& watches,
    const security::SecurityStore* security = nullptr);

// The Pools RPCs.
std::unique_ptr<grpc::Service> MakePoolService(LogCalls& calls, const ConfigMachine& machine,
                                               PoolWatches& watches);

// The Cluster RPCs. The leader applies a rule of cluster_rules.h to a copy of the record, and logs
// the result; of two concurrent changes, the second gets NOT_READY. Keys and the clock stay out of
// the state machine. Without `security`, the cluster cannot be secured through this controller.
std::unique_ptr<grpc::Service> MakeClusterService(LogCalls& calls, const ConfigMachine& machine,
                                                  security::SecurityStore* security,
                                                  std::function<v1::GetMembersResponse()> members);

}  // namespace ballast::shardctl
