// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/uuid.h"
#include "common/env/executor.h"
#include "common/env/files/file_system.h"
#include "common/env/memory_budget.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/rpc/grpc_raft_transport.h"
#include "common/raft/state_machine.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/transport.h"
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

// Makes the only member of a group, which must not be running, one of 3 or 5 voters ("1=HOST:PORT",
// ...; itself among them), with all its data. The others are formatted with the same voters; when all
// run, this one founds the group, and the others take over its data before they count. Blocks for as
// long as a start and a snapshot take. Durable on return; after a crash in between: again.
//   INVALID_ARGUMENT      the voters are no 3 or 5, or this node is none of them
//   FAILED_PRECONDITION   the group has other voters already; codes of MemberFolder::Open
//   any other             the disk is full or fails; the text says what to do, then: again
absl::Status GrowMember(
    FileSystem& fs, const std::string& folder, absl::string_view service,
    const std::vector<std::string>& voters,
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine);

// The transport of a group of one voter: there is nobody to talk to.
class LoopbackTransport final : public RaftTransport {
 public:
  void Send(NodeId, std::string) override {}
  void SetReceiver(Receiver) override {}
};

}  // namespace ballast
