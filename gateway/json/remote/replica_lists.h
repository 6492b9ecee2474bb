// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/types/span.h"
#include "common/routing/replica_digest.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"

namespace ballast::gateway {

// One replica as its server's next heartbeat lists it.
struct HeldReplica {
  ChunkHandle handle;
  bool corrupt = false;
  friend bool operator==(const HeldReplica&, const HeldReplica&) = default;
};

// Writes the list of all a server's replicas into a heartbeat: for each shard that has some, a full
// list with its digest. To the master all other shards are then empty.
// `held`: ascending by handle. All replicas have these facts; those that are not corrupt count as
// verified.
void WriteReplicaLists(absl::Span<const HeldReplica> held, const ReplicaFacts& facts,
                       google::protobuf::RepeatedPtrField<v1::ShardReport>* lists);

}  // namespace ballast::gateway
