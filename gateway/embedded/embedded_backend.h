// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/env/files/file_system.h"
#include "gateway/cluster_backend.h"
#include "gateway/embedded/adopted_chunks.h"
#include "gateway/embedded/chunk_adopter.h"
#include "gateway/embedded/command_runner.h"
#include "gateway/embedded/config_group.h"
#include "gateway/embedded/scratch_folder.h"
#include "gateway/remote/client_backend.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

namespace ballast::gateway {

struct EmbeddedClusterOptions {
  std::string folder;  // exists, empty; the caller removes it
  // Few, so that a heartbeat has few lists.
  uint32_t shards = 16;
  absl::Duration heartbeat_interval = absl::Seconds(5);
  bool auto_rebalance = false;
};

// A small cluster in this process: a shard controller and one master that owns every shard. Each
// listens on its own port of the loopback interface and is called by RPC like any other.
//
// Its settings: one replica wanted and required by default, values of up to 64 KiB inline. It has
// no chunk servers: the caller registers them. Concurrency: thread-safe; Start and the
// destructor block. Ownership: `fs` must outlive it.
class EmbeddedCluster {
 public:
  // Both servers run when it returns; clients wait until the master has its configuration. Fails as
  // the servers' Format and Start do.
  static absl::StatusOr<std::unique_ptr<EmbeddedCluster>> Start(
      FileSystem& fs, const EmbeddedClusterOptions& options);

  // host:port of the shard controller.
  const std::string& shardctl_address() const { return shardctl_->address(); }
  const std::string& master_address() const { return master_->address(); }
  const std::string& cluster_id() const { return shardctl_->identity().cluster_id; }

 private:
  EmbeddedCluster() = default;
  absl::Status Configure(const EmbeddedClusterOptions& options);

  std::unique_ptr<shardctl::Server> shardctl_;
  std::unique_ptr<master::Server> master_;  // uses shardctl_: ends first
};

// A whole cluster in this process: shard controller, master and chunk stores, called by RPC like any
// others. Its chunk servers are those that messages name; their heartbeats are the messages'.
//
// What it adds to ClusterBackend's contract:
//   * The first heartbeat that names a chunk adopts it: it becomes an object that wants as many
//     replicas as servers ever listed the chunk at once.
//   * Before the first heartbeat of a session, Move adopts the servers and chunks that it names: the
//     source holds the chunk.
//   * Servers that take part in a move stay alive during it.
//   * When Heartbeat returns, the deletes in its commands have been carried out on the server's
//     store; copies have begun. Deletes that follow from a Move are in the reply to the source's
//     next heartbeat.
//   * Values have at most kInlineBytesMax bytes. A key must not begin with kAdoptedKeyPrefix.
//
// Starts the folder, the cluster, the endpoint for chunks, the client. The destructor blocks and
// ends calls of its own, chunk stores, client, cluster, folder. Ownership: owns all of it.
class EmbeddedBackend final : public ClientBackend {
 public:
  static absl::StatusOr<std::unique_ptr<EmbeddedBackend>> Start(
      const EmbeddedBackendOptions& options);
  ~EmbeddedBackend() override;

  absl::StatusOr<HeartbeatCommands> Heartbeat(const ServerHeartbeat& heartbeat,
                                              absl::Duration age) override;
  void Touch(const std::string& server) override;
  absl::StatusOr<std::vector<MoveOutcome>> Move(absl::Span<const ChunkMove> moves) override;
  absl::Status SetConfig(const std::string& node, const GroupConfiguration& config) override;
  absl::StatusOr<UpdateOutcome> UpdateConfig(const std::string& node,
                                             const GroupConfiguration& config) override;

 private:
  // A move whose chunk and servers are known.
  struct KnownMove {
    size_t position = 0;  // in the call
    ChunkHandle handle;
    RelayedServer* from = nullptr;
    RelayedServer* to = nullptr;
  };

  explicit EmbeddedBackend(const EmbeddedBackendOptions& options)
      : options_(options),
        shared_(options.heartbeat_interval * 3),
        usage_(options.chunk_bytes, ServerFacts().capacity_bytes) {}
  absl::Status Open();
  absl::StatusOr<Connection*> Connect() override { return &connection_; }

  // The handles of names, adopting those that are new with `holder` as the only holder.
  absl::StatusOr<std::vector<ChunkHandle>> FindOrAdopt(const std::vector<std::string>& names,
                                                       RelayedServer& holder);
  std::vector<std::string> NewNames(const std::vector<std::string>& names);
  absl::Status Adopt(const std::vector<std::string>& names, RelayedServer& holder);
  // Has the master keep more replicas of chunks that more servers list than before.
  absl::Status RaiseWantedReplicas(absl::Span<const ChunkHandle> handles, SteadyTime now);
  ServerFacts FactsOf(const RelayedServer& server, const ServerHeartbeat& heartbeat);
  // These send a heartbeat, with or without all chunks of the server, and carry out the commands
  // that come; the first returns them.
  absl::StatusOr<HeartbeatRelay::Commands> SendWithChunks(RelayedServer& server,
                                                          const ServerFacts& facts,
                                                          absl::Duration age);
  absl::Status SendBeat(RelayedServer& server, const ServerFacts& facts, absl::Duration age);
  // Starts the group of set_config and config_update unless it runs.
  absl::Status StartConfigGroup(const std::string& node);

  // --- moves: embedded_moves.cc ---
  absl::Status AdoptMove(const ChunkMove& move, std::set<RelayedServer*>* adopted);
  absl::StatusOr<KnownMove> Find(const ChunkMove& move);
  void RunMoves(absl::Span<const KnownMove> moves, std::vector<MoveOutcome>* outcomes);
  // Fetches and carries out commands of these servers, and keeps them alive, until `done`.
  template <typename Done>
  void PollUntil(const std::set<RelayedServer*>& servers, Done done);
  absl::Status WithNames(const absl::Status& status, const KnownMove& move);

  const EmbeddedBackendOptions options_;
  std::unique_ptr<ScratchFolder> scratch_;
  UnsyncedFileSystem fs_{PosixFileSystem()};
  std::unique_ptr<EmbeddedCluster> cluster_;
  Connection connection_;
  std::unique_ptr<ChunkAdopter> adopter_;
  SharedChunks shared_;
  ReportedUsage usage_;
  std::unique_ptr<CommandRunner> runner_;
  std::unique_ptr<ConfigGroup> config_group_;
  int config_group_starts_ = 0;
  bool had_heartbeat_ = false;  // in this session
};

}  // namespace ballast::gateway
