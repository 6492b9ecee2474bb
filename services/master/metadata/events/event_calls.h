// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/types/ids.h"
#include "protos/events.pb.h"
#include "protos/replication.pb.h"
#include "services/master/metadata/master_machine.h"

// What the calls of events.proto read and log. They cover the shards that the group serves.

namespace ballast::master {

void FillEvent(ShardId shard, const mlog::QueuedEvent& queued, v1::Event& event);

// Keeps what a record shows, and what its ETag and plaintext size follow from; never a wrapped key.
void KeepEventMetadata(const std::string& name, const std::string& value, mlog::QueuedEvent& event);

bool MayQueueEvents(const mlog::Command& command);

// How much one target may have queued in a group whose metadata disk has this much free space.
// The limit falls as the disk fills, so any number of targets leave space for the rest of the metadata.
uint64_t EventLimitBytes(uint64_t free_bytes);

// `limit_bytes` is an EventLimitBytes, and `now_ms` the group time.
void ReadEventBacklog(const MasterMachine& machine, v1::GetEventBacklogResponse& response,
                      uint64_t limit_bytes, uint64_t now_ms = 0);
// Names the targets that have reached the limit.
mlog::EventStorage PlanEventStorage(const MasterMachine& machine, uint64_t limit_bytes);

// Also counts the group's copies of migrating shards that it does not serve, so some group counts each event.
uint64_t CountHeldEvents(const MasterMachine& machine);

// The oldest events of each shard and key in the request's lane at a group time, in equal shares: at most
// 1024, and about 1 MiB.
void ReadEvents(const MasterMachine& machine, const v1::FetchEventsRequest& request,
                uint64_t now_ms, v1::FetchEventsResponse& response);
// What should run before that, so that it does not wait for a disk.
std::vector<Prefetch> PlanEventPrefetch(const MasterMachine& machine,
                                        const v1::FetchEventsRequest& request, uint64_t now_ms);

absl::Status CheckAcknowledgement(const v1::AcknowledgeEventsRequest& request);
// One command for each shard that has events for the target, and that the request names or discards.
std::vector<mlog::Command> PlanAcknowledgement(const MasterMachine& machine,
                                               const v1::AcknowledgeEventsRequest& request);

absl::Status CheckAddition(const v1::AddEventsRequest& request);
struct EventAddition {
  std::vector<mlog::Command> commands;         // one for each shard
  std::vector<std::vector<uint32_t>> indexes;  // of each command's events in the request
};
EventAddition PlanAddition(const MasterMachine& machine, const v1::AddEventsRequest& request);

// The calls of protos/replication.proto, over all served shards, without reservations. Pure.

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
