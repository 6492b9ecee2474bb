// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/env/files/file_system.h"
#include "common/raft/replicated_log.h"
#include "common/raft/storage/member_folder.h"
#include "common/store/table_directory.h"
#include "common/types/cluster/nodes.h"
#include "common/types/limits.h"
#include "protos/membership_service.pb.h"

namespace ballast {
class DirectCall;
struct MethodCall;
}  // namespace ballast

namespace ballast::master {

// Memory for the cache and the write buffers of the database.
inline constexpr uint64_t kCacheBytesMin = MiB(8);
inline constexpr char kCacheBytesHelp[] =
    "Memory for cached metadata and small objects, and for their write buffers, at least 8MiB; "
    "0: an eighth of --memory-bytes, at most 192MiB";
absl::Status ValidateCacheBytes(uint64_t bytes);

// What the master program was told. Values are validated where they are used: by
// FormatMemberFolder and Server::Start.
struct Options {
  enum class Verb { kFormat, kGrow, kRun, kRecover };
  Verb verb = Verb::kRun;
  std::string folder;

  // format; of these grow has the voters, and recover the cluster id
  std::string cluster_id;
  uint32_t shards = kShardsDefault;
  uint32_t group = 1;
  uint32_t node_id = 1;
  std::vector<std::string> voters = {"1=127.0.0.1:7500"};
  // Format a spare, which is no member until a leader adds it. `voters` has only this node.
  bool join = false;

  // run
  // The address that this process gives to others. Empty: its address in the membership.
  std::string advertise;
  std::string listen;       // empty: this node's address
  std::string credentials;  // a directory; empty: the default
  absl::Duration election_timeout = kElectionTimeoutDefault;
  std::vector<std::string> shardctl = {"127.0.0.1:7400"};
  NodeStorageSource node_storage;     // set by ballastd only; valid until the server is destroyed
  uint64_t cache_bytes = 0;           // 0: from the memory budget
  store::TableRepairer repair_table;  // set by ballastd only, likewise
  // Likewise: whether a scrub has found damage in every copy, and that the database is intact again.
  std::function<bool()> scrub_failed;
  std::function<void()> on_salvaged;
  std::string metrics_address;  // for the program's exporter; empty: none
  bool exports_metrics = true;  // false for all but one of the masters of a process
  uint64_t memory_bytes = 0;    // for AdoptMemoryBudget
  bool ignore_clock_sync = false;
};

// Makes the folder and its empty log. Durable on return. Codes as FormatMemberFolder.
absl::Status Format(FileSystem& fs, const Options& options);

// GrowMember for the folder of the options.
absl::Status Grow(FileSystem& fs, const Options& options);

// RecoverMember (common/raft/stored_members.h) for options.folder and options.advertise. It does not
// check whether the other voters are really lost.
absl::Status Recover(FileSystem& fs, const Options& options);

// A whole master in one object: folder, log, machine, member, services, port.
//
// Start order: lock the folder, listen (calls get NOT_READY or NOT_LEADER), recall the registry and
// the settings that shardctl told last, recover the log, serve, follow shardctl, which may be down.
// Stop order: stop following, hand leadership over, end the term with its heartbeat streams, detach
// the services from the log, end the log, shut the port down, end the transport and the executors,
// release the folder.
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
  const MemberIdentity& identity() const;
  // As GetMembers would respond, from memory. The progress is up to an election timeout old.
  v1::GetMembersResponse members() const;
  // Tells the log where a member is now, for a group that cannot commit a change of address.
  void Introduce(NodeId member, const std::string& address);
  // If it leads, begins to hand over to another voter. Does not block.
  void TransferLeadership();

  // For clients in this process (ClientOptions::direct_call): a call without gRPC, if it is to this master and one that
  // can be made so; else null. The calls must have ended before the server does.
  std::shared_ptr<DirectCall> StartDirectCall(const std::string& address, const MethodCall& call);

 private:
  struct State;  // keeps gRPC and the services out of this header, which many include
  explicit Server(std::unique_ptr<State> state);
  const std::unique_ptr<State> state_;
};

}  // namespace ballast::master
