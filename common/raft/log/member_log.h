// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/time/time.h"
#include "common/base/uuid.h"
#include "common/env/executor.h"
#include "common/env/memory_budget.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/rpc/grpc_raft_transport.h"
#include "common/raft/storage/member_folder.h"
#include "common/rpc/peers/patience.h"

namespace ballast {

// Options of the log of a member of a group, to format it or to open it once: the seed is a new one each
// time.
inline RaftLogOptions LogOptionsOf(const MemberIdentity& identity, const std::string& log_folder) {
  RaftLogOptions options;
  options.cluster_id = identity.cluster_id;
  options.group = identity.group;
  options.self = identity.node;
  for (const MasterEndpoint& voter : identity.voters) {
    options.voters.push_back(voter.node);
  }
  options.addresses = identity.Addresses();
  options.joined = identity.joined;
  options.shard_count = identity.shard_count;
  options.folder = log_folder;
  options.seed = MakeSeed();
  const uint64_t log_bytes = ProcessMemoryBudget().log_bytes;
  options.snapshot_log_bytes = options.proposal_bytes_max = log_bytes;
  options.trailing_bytes_max = log_bytes / 4;
  options.migrate_directory = [folder = ParentPath(log_folder)](FileSystem& fs) {
    return MarkCurrentFormat(fs, folder);
  };
  options.mark_membership_format = [folder = ParentPath(log_folder)](FileSystem& fs) {
    return MarkMembershipFormat(fs, folder);
  };
  return options;
}

inline void SetElectionTimeout(RaftLogOptions& options, absl::Duration timeout) {
  options.election_timeout = timeout;
  options.heartbeat_interval = timeout / 6;
  options.process_delay = ProcessDelay;
}

inline GrpcRaftTransportOptions TransportOptionsOf(const MemberIdentity& identity) {
  GrpcRaftTransportOptions options;
  options.cluster_id = identity.cluster_id;
  options.group = identity.group;
  options.self = identity.node;
  options.peers = identity.Addresses();
  options.peers.erase(identity.node);
  options.queue_bytes_max = ProcessMemoryBudget().log_bytes;
  return options;
}

// For RaftLogOptions::has_room_at. Blocks for up to a second.
bool HasRoomAt(const std::string& address);

// Before a planned stop: returns when another voter leads, or after `patience` if none can; immediately
// if there is no other voter. Not on the log's executor.
void HandOver(Executor& executor, RaftLog& log, absl::Duration patience);

}  // namespace ballast
