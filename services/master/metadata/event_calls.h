// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "protos/events.pb.h"
#include "services/master/metadata/master_machine.h"

// What the calls of events.proto read and log. They cover the shards that the group serves.

namespace ballast::master {

void FillEvent(ShardId shard, const mlog::QueuedEvent& queued, v1::Event& event);

void ReadEventBacklog(const MasterMachine& machine, v1::GetEventBacklogResponse& response);

// Also counts the group's copies of migrating shards that it does not serve, so some group counts each event.
uint64_t CountHeldEvents(const MasterMachine& machine);

// The oldest events of each shard, in equal shares: at most 1024, and about 1 MiB.
void ReadEvents(const MasterMachine& machine, const std::string& target,
                v1::FetchEventsResponse& response);

absl::Status CheckAcknowledgement(const v1::AcknowledgeEventsRequest& request);
// One command for each shard that has events for the target, and that the request names.
std::vector<mlog::Command> PlanAcknowledgement(const MasterMachine& machine,
                                               const v1::AcknowledgeEventsRequest& request);

}  // namespace ballast::master
