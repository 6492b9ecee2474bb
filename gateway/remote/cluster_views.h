// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/routing/replica_digest.h"
#include "common/types/ids.h"
#include "gateway/cluster_backend.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/master_service.pb.h"

namespace ballast::gateway {

// Translates answers of masters for messages. A server is called by its name, or by its id if it has
// none. Pure.

// Ordered by name, without servers that were removed. A server is dead only if the masters say so:
// one that has not reported to a new leader yet is alive.
std::vector<ServerRow> RowsOf(const v1::ListServersResponse& response);

BalanceReport BalanceOf(const v1::CheckBalanceResponse& response);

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

// The id under which a cluster registers a server that only messages name. Computed from cluster and
// name alone, so that after a restart, or on another machine, the gateway finds the same server. A
// UUID of version 8 (from our own hash).
std::string ServerIdOf(absl::string_view cluster_id, absl::string_view name);

}  // namespace ballast::gateway
