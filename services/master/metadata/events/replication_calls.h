// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "common/types/ids.h"
#include "protos/replication.pb.h"
#include "services/master/metadata/master_machine.h"

// The calls of protos/replication.proto, over all served shards, without reservations. Pure.

namespace ballast::master {

// OK, or INVALID_ARGUMENT naming the field.
absl::Status Check(const v1::GetReplicationBacklogRequest& request);
absl::Status Check(const v1::FetchPendingKeysRequest& request);
absl::Status Check(const v1::AcknowledgePendingKeysRequest& request);

// Only the response's backlogs.
void ReadReplicationBacklog(const MasterMachine& machine,
                            const v1::GetReplicationBacklogRequest& request,
                            v1::GetReplicationBacklogResponse& response);

// What should run before ReadPendingKeys, so that this does not wait for a disk. Nothing for tables in memory.
std::vector<Prefetch> PlanPendingPrefetch(const MasterMachine& machine,
                                          const v1::FetchPendingKeysRequest& request);
void ReadPendingKeys(const MasterMachine& machine, const v1::FetchPendingKeysRequest& request,
                     uint64_t unix_ms, v1::FetchPendingKeysResponse& response,
                     const std::set<ShardId>& withheld = {});

// Whether the request has more than the results of deliveries. Those may be lost, because their keys stay pending.
bool MustBeApplied(const v1::AcknowledgePendingKeysRequest& request);
// MasterMachine::Serving's error if such a request names a shard that is not served.
absl::Status CheckApplicable(const MasterMachine& machine,
                             const v1::AcknowledgePendingKeysRequest& request);
// One command for each served shard that is named.
std::vector<mlog::Command> PlanAcknowledgement(const MasterMachine& machine,
                                               const v1::AcknowledgePendingKeysRequest& request,
                                               uint64_t unix_ms);

v1::ReplicationState ReplicationStateOf(const Shard& shard, const ObjectRecord& entry);

}  // namespace ballast::master
