// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/raft/storage/member_folder.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/shardctl/options.h"

namespace ballast::shardctl {

// Makes the folder and its empty log. Returns the cluster id. Codes as FormatMemberFolder, and
// INVALID_ARGUMENT if a voter that is not the first was given no cluster id: all need the same.
absl::StatusOr<std::string> Format(FileSystem& fs, const Options& options);

// GrowMember for the folder of the options.
absl::Status Grow(FileSystem& fs, const Options& options);

// RecoverMember (common/raft/stored_members.h) for options.folder and options.advertise. It does not
// check whether the other voters are really lost.
absl::Status Recover(FileSystem& fs, const Options& options);

// The nodes, their layout, the current configuration and the trusted authorities in the log of options.folder, which is not
// open, including entries that are not committed. Changes nothing. Errors: as ReadStoredMembers.
absl::Status ReadStoredCluster(FileSystem& fs, const Options& options,
                               v1::ListNodesResponse& cluster, v1::QueryResponse& shards,
                               std::string& authorities);

// A whole shard controller in one object: folder, log, machine, service, port.
//
// Start order: lock the folder, listen (calls get NOT_READY), recover the log, serve. Stop order:
// hand leadership over, detach the service from the log (waiting calls are answered), end the log,
// shut the port down, end the transport and the executors, release the folder.
// Thread-safe.
class Server {
 public:
  // Serves when it returns. `on_failure` is called once, on a thread of the server, when its disk
  // has failed: the process should end.
  //   NOT_FOUND             the folder is not formatted
  //   FAILED_PRECONDITION   another process has it, or it is another service's
  //   DATA_LOSS             it is damaged
  //   UNAVAILABLE           the port is taken
  static absl::StatusOr<std::unique_ptr<Server>> Start(
      FileSystem& fs, const Options& options, std::function<void(const absl::Status&)> on_failure);

  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // host:port with the real port.
  const std::string& address() const;
  // The name of a health service that only this process has.
  const std::string& token() const;
  const MemberIdentity& identity() const;
  // As GetMembers would respond, from memory. The progress is up to an election timeout old.
  v1::GetMembersResponse members() const;
  // Whether the leader counts this process as a member, and its log lacks the new keys that the
  // rotation's order needs.
  bool LogIsBehind(const v1::GetTrustResponse& trust) const;
  // Tells the log where a member is now, for a group that cannot commit a change of address.
  void Introduce(NodeId member, const std::string& address);
  // Asks that voter to take over, if this controller leads. Does not wait for it.
  void TransferLeadership(NodeId to) const;

 private:
  struct State;  // keeps gRPC and the services out of this header, which many include
  explicit Server(std::unique_ptr<State> state);
  const std::unique_ptr<State> state_;
};

}  // namespace ballast::shardctl
