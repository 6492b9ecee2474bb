// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/embedded_backend.h"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/synchronization/notification.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/cluster_backend.h"
#include "gateway/embedded/adopted_chunks.h"
#include "gateway/embedded/chunk_adopter.h"
#include "gateway/embedded/command_runner.h"
#include "gateway/embedded/config_group.h"
#include "gateway/embedded/scratch_folder.h"
#include "gateway/remote/client_backend.h"
#include "gateway/remote/cluster_views.h"
#include "services/chunkserver/hosted_servers.h"

namespace ballast::gateway {

namespace {

// The cluster is in this process: what takes longer will never be answered.
constexpr absl::Duration kCallTimeout = absl::Seconds(10);
constexpr absl::Duration kDeleteTimeout = absl::Seconds(5);
// How much of a long name an error repeats.
constexpr size_t kNameBytesShown = 64;
// Between two rounds of polls; grows while no command comes.
constexpr absl::Duration kPauseMin = absl::Milliseconds(1);
constexpr absl::Duration kPauseMax = absl::Milliseconds(20);
// How long Move waits for the deletes at the sources after the copies. Later ones are in the reply
// to a later heartbeat.
constexpr absl::Duration kSourceDeleteTimeout = absl::Seconds(3);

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
      const EmbeddedBackendOptions& options) {
    if (options.chunk_bytes < 1 || options.chunk_bytes > kChunkBytesMax) {
      return InvalidArgument(absl::StrCat("chunks have 1 to ", kChunkBytesMax, " bytes"));
    }
    auto backend = std::unique_ptr<EmbeddedBackend>(new EmbeddedBackend(options));
    RETURN_IF_ERROR(backend->Open());
    return backend;
  }

  ~EmbeddedBackend() override {
    config_group_.reset();
    if (connection_.relay != nullptr) {
      connection_.relay->Stop();  // so that the runner waits for no heartbeat
    }
    runner_.reset();
  }

  absl::StatusOr<HeartbeatCommands> Heartbeat(const ServerHeartbeat& heartbeat,
                                              absl::Duration age) override {
    const SteadyTime sent_at = RealClock().SteadyNow() - age;
    ASSIGN_OR_RETURN(RelayedServer* const server,
                     connection_.relay->FindOrRegister(heartbeat.server));
    had_heartbeat_ = true;
    if (const std::vector<std::string> names = NewNames(heartbeat.chunks); !names.empty()) {
      // The masters must know the server before its chunks. And it is alive, even if a chunk cannot be
      // adopted.
      RETURN_IF_ERROR(SendBeat(*server, FactsOf(*server, heartbeat), age));
      RETURN_IF_ERROR(Adopt(names, *server));
    }
    std::vector<ChunkHandle> handles;
    std::vector<ChunkHandle> dropped;
    {
      absl::MutexLock lock(&shared_.mu);
      for (const std::string& name : heartbeat.chunks)
        handles.push_back(*shared_.chunks.Find(name));
      dropped = shared_.chunks.TakeList(server->index, handles, sent_at);
    }
    runner_->RemoveFiles(*server, std::move(dropped));
    RETURN_IF_ERROR(RaiseWantedReplicas(handles, RealClock().SteadyNow()));
    ASSIGN_OR_RETURN(const HeartbeatRelay::Commands received,
                     SendWithChunks(*server, FactsOf(*server, heartbeat), age));

    // The reply names copies that came with this heartbeat, even if they have ended already, and those
    // that came between messages and are still running.
    std::set<ChunkHandle> to_copy;
    for (const v1::Command& command : received) {
      if (command.has_replicate()) {
        to_copy.insert(ChunkHandle(command.handle()));
      }
    }
    {
      absl::MutexLock lock(&shared_.mu);
      const auto running = shared_.chunks.TakeCopiesForReply(server->index);
      to_copy.insert(running.begin(), running.end());
    }
    // Deletes are in the reply when they are done, so that it agrees with what the masters know.
    runner_->WaitForDeletes(*server, kDeleteTimeout);
    HeartbeatCommands commands;
    absl::MutexLock lock(&shared_.mu);
    for (const ChunkHandle handle : shared_.chunks.TakeDeletesForReply(server->index)) {
      commands.chunks_to_delete.push_back(shared_.chunks.NameOf(handle));
    }
    for (const ChunkHandle handle : to_copy) {
      commands.chunks_to_replicate.push_back(shared_.chunks.NameOf(handle));
    }
    return commands;
  }

  void Touch(const std::string& server) override {
    if (RelayedServer* const known = connection_.relay->Find(server)) {
      connection_.relay->Touch(*known);
    }
  }

  absl::StatusOr<std::vector<MoveOutcome>> Move(absl::Span<const ChunkMove> moves) override {
    std::vector<MoveOutcome> outcomes(moves.size());
    std::vector<KnownMove> known;
    std::set<RelayedServer*> adopted;
    for (size_t i = 0; i < moves.size(); ++i) {
      const absl::Status ready = had_heartbeat_ ? absl::OkStatus() : AdoptMove(moves[i], &adopted);
      const absl::StatusOr<KnownMove> move = ready.ok() ? Find(moves[i]) : ready;
      outcomes[i].status = move.status();
      if (move.ok()) known.emplace_back(*move).position = i;
    }
    if (!known.empty()) {
      RunMoves(known, &outcomes);
    }
    return outcomes;
  }

  absl::Status SetConfig(const std::string& node, const GroupConfiguration& config) override {
    RETURN_IF_ERROR(StartConfigGroup(node));
    return config_group_->Set(config);
  }

  absl::StatusOr<UpdateOutcome> UpdateConfig(const std::string& node,
                                             const GroupConfiguration& config) override {
    RETURN_IF_ERROR(StartConfigGroup(node));
    return config_group_->Update(config);
  }

 private:
  // A move whose chunk and servers are known.
  struct KnownMove {
    size_t position = 0;  // in the call
    ChunkHandle handle;
    RelayedServer* from = nullptr;
    RelayedServer* to = nullptr;
  };

  explicit EmbeddedBackend(const EmbeddedBackendOptions& options)
      : ClientBackend(
            {.reserved_prefix = std::string(kAdoptedKeyPrefix), .value_bytes_max = kInlineBytesMax},
            options.pool),
        options_(options),
        shared_(options.heartbeat_interval * 3),
        usage_(options.chunk_bytes, ServerFacts().capacity_bytes) {}

  absl::Status Open() {
    ASSIGN_OR_RETURN(scratch_, ScratchFolder::Make(options_.folder));
    ASSIGN_OR_RETURN(cluster_,
                     EmbeddedCluster::Start(fs_, {.folder = scratch_->path(),
                                                  .heartbeat_interval = options_.heartbeat_interval,
                                                  .auto_rebalance = options_.auto_rebalance}));
    ASSIGN_OR_RETURN(auto hosted, chunkserver::HostedServers::Start(
                                      fs_, {.cluster_id = cluster_->cluster_id()}));

    client::ClientOptions client_options;
    client_options.cluster = {cluster_->shardctl_address()};
    client_options.cluster_id = cluster_->cluster_id();
    client_options.credentials_directory = "";
    client_options.retry = {.total = kCallTimeout,
                            .first_wait = absl::Milliseconds(1),
                            .wait_max = absl::Milliseconds(200)};
    ASSIGN_OR_RETURN(connection_.client, client::Client::Connect(std::move(client_options)));
    client::Client& client = *connection_.client;
    connection_.relay = std::make_unique<HeartbeatRelay>(
        client, cluster_->cluster_id(),
        RelayOptions{.address = hosted->address(), .call_timeout = kCallTimeout});

    adopter_ = std::make_unique<ChunkAdopter>(client.metadata(), options_.chunk_bytes);
    const std::string stores = JoinPath(scratch_->path(), "servers");
    RETURN_IF_ERROR(fs_.CreateDir(stores));
    runner_ = std::make_unique<CommandRunner>(std::move(hosted), stores, adopter_->facts(),
                                              *connection_.relay, shared_);
    return absl::OkStatus();
  }

  absl::StatusOr<Connection*> Connect() override { return &connection_; }

  std::vector<std::string> NewNames(const std::vector<std::string>& names) {
    std::vector<std::string> new_names;
    absl::MutexLock lock(&shared_.mu);
    for (const std::string& name : names) {
      if (!shared_.chunks.Find(name).has_value()) {
        new_names.push_back(name);
      }
    }
    return new_names;
  }

  // With `holder` as the only holder.
  absl::Status Adopt(const std::vector<std::string>& names, RelayedServer& holder) {
    std::vector<ChunkAdopter::NewChunk> chunks;
    for (const std::string& name : names) {
      chunks.push_back({name, holder.index});
    }
    const auto handles = adopter_->Adopt(chunks);
    absl::Status status;
    absl::MutexLock lock(&shared_.mu);
    for (size_t i = 0; i < names.size(); ++i) {
      if (!handles[i].ok()) {
        status.Update(handles[i].status());
      } else if (shared_.chunks.Knows(*handles[i])) {
        status.Update(InvalidArgument(absl::StrCat("chunk ", names[i].substr(0, kNameBytesShown),
                                                   "... is indistinguishable from another chunk")));
      } else {
        shared_.chunks.Adopt(names[i], *handles[i]);
      }
    }
    return status;
  }

  // Has the master keep more replicas of chunks that more servers list than before.
  absl::Status RaiseWantedReplicas(absl::Span<const ChunkHandle> handles, SteadyTime now) {
    std::vector<WantedReplicas> raised;
    {
      absl::MutexLock lock(&shared_.mu);
      raised = shared_.chunks.NeedMoreReplicas(handles, now);
    }
    if (raised.empty()) {
      return absl::OkStatus();
    }
    const std::vector<absl::Status> statuses = adopter_->SetWanted(raised);
    absl::Status status;
    absl::MutexLock lock(&shared_.mu);
    for (size_t i = 0; i < raised.size(); ++i) {
      if (statuses[i].ok()) {
        shared_.chunks.SetWanted(raised[i].handle, raised[i].count);
      }
      status.Update(statuses[i]);
    }
    return status;
  }

  ServerFacts FactsOf(const RelayedServer& server, const ServerHeartbeat& heartbeat) {
    ServerFacts facts{.utilization_pct = heartbeat.disk_usage_pct, .health = heartbeat.health};
    if (options_.auto_rebalance) {
      absl::MutexLock lock(&shared_.mu);
      const ReportedUsage::Usage usage = usage_.OnReport(server.index, heartbeat.disk_usage_pct,
                                                         shared_.chunks.TallyOf(server.index));
      facts.capacity_bytes = usage.capacity_bytes;
      facts.utilization_pct = usage.utilization_pct;
    }
    return facts;
  }

  // These send a heartbeat, with or without all chunks of the server, and carry out the commands
  // that come; the first returns them.
  absl::StatusOr<HeartbeatRelay::Commands> SendWithChunks(RelayedServer& server,
                                                          const ServerFacts& facts,
                                                          absl::Duration age) {
    ASSIGN_OR_RETURN(HeartbeatRelay::Commands commands,
                     connection_.relay->Send(server, facts, age, [&](HeartbeatRelay::Lists* lists) {
                       WriteReplicaLists(shared_.HeldBy(server.index), adopter_->facts(), lists);
                     }));
    runner_->Run(server, commands);
    return commands;
  }

  absl::Status SendBeat(RelayedServer& server, const ServerFacts& facts, absl::Duration age) {
    ASSIGN_OR_RETURN(HeartbeatRelay::Commands commands,
                     connection_.relay->SendBeat(server, facts, age));
    runner_->Run(server, std::move(commands));
    return absl::OkStatus();
  }

  // Starts the group of set_config and config_update unless it runs.
  absl::Status StartConfigGroup(const std::string& node) {
    if (config_group_ == nullptr) {
      // A new folder for each try: a failed one may have left half a group in its own.
      const std::string folder = absl::StrCat("group", ++config_group_starts_);
      ASSIGN_OR_RETURN(config_group_,
                       ConfigGroup::Start(fs_, {.folder = JoinPath(scratch_->path(), folder),
                                                .node = node,
                                                .port = options_.groups_port}));
    }
    return absl::OkStatus();
  }

  // --- moves: asks the master to make them, and meanwhile fetches the commands of the servers that
  // take part, since nobody else does ---
  // Makes the servers and the chunk of a move exist that no heartbeat named: the source has the chunk.
  absl::Status AdoptMove(const ChunkMove& move, std::set<RelayedServer*>* adopted) {
    ASSIGN_OR_RETURN(RelayedServer* const from, connection_.relay->FindOrRegister(move.from));
    ASSIGN_OR_RETURN(RelayedServer* const to, connection_.relay->FindOrRegister(move.to));
    const std::vector<std::string> new_names = NewNames({move.chunk});
    for (RelayedServer* const server : {from, to}) {
      const bool gets_chunk = server == from && !new_names.empty();
      if (!adopted->insert(server).second && !gets_chunk) {
        continue;
      }
      if (gets_chunk) {
        RETURN_IF_ERROR(SendBeat(*server, ServerFacts(), absl::ZeroDuration()));
        RETURN_IF_ERROR(Adopt(new_names, *server));
      }
      {
        absl::MutexLock lock(&shared_.mu);
        std::vector<ChunkHandle> handles;
        for (const HeldReplica& replica : shared_.chunks.HeldBy(server->index)) {
          handles.push_back(replica.handle);
        }
        if (gets_chunk) {
          handles.push_back(*shared_.chunks.Find(move.chunk));
        }
        shared_.chunks.TakeList(server->index, handles, RealClock().SteadyNow());
      }
      RETURN_IF_ERROR(SendWithChunks(*server, ServerFacts(), absl::ZeroDuration()).status());
    }
    return absl::OkStatus();
  }

  absl::StatusOr<KnownMove> Find(const ChunkMove& move) {
    KnownMove known;
    {
      absl::MutexLock lock(&shared_.mu);
      const auto handle = shared_.chunks.Find(move.chunk);
      if (!handle.has_value()) {
        return MakeError(v1::REASON_CHUNK_NOT_FOUND, absl::StrCat("no chunk ", move.chunk));
      }
      known.handle = *handle;
    }
    known.from = connection_.relay->Find(move.from);
    known.to = connection_.relay->Find(move.to);
    if (known.from == nullptr || known.to == nullptr) {
      return MakeError(v1::REASON_UNKNOWN_SERVER,
                       absl::StrCat("no server ", known.from == nullptr ? move.from : move.to));
    }
    return known;
  }

  void RunMoves(absl::Span<const KnownMove> moves, std::vector<MoveOutcome>* outcomes) {
    std::vector<v1::MoveReplicasRequest::Move> requests;
    std::set<RelayedServer*> involved;
    for (const KnownMove& move : moves) {
      v1::MoveReplicasRequest::Move& request = requests.emplace_back();
      request.set_handle(move.handle.value());
      request.set_from_server_id(move.from->id);
      request.set_to_server_id(move.to->id);
      involved.insert({move.from, move.to});
      absl::MutexLock lock(&shared_.mu);
      for (const ServerIndex holder : shared_.chunks.HoldersOf(move.handle)) {
        involved.insert(connection_.relay->FindByIndex(holder));  // may have to verify its replica
      }
    }
    absl::Notification answered;
    std::vector<client::MoveOutcome> answers;
    std::thread caller([&] {
      answers = connection_.client->MoveReplicas(requests, MovesTimeout(requests.size()));
      answered.Notify();
    });
    PollUntil(involved, [&] { return answered.HasBeenNotified(); });
    caller.join();

    std::vector<KnownMove> made;
    std::set<RelayedServer*> sources;
    for (size_t i = 0; i < moves.size(); ++i) {
      MoveOutcome outcome{answers[i].status, answers[i].bytes_copied};
      if (outcome.status.ok()) {
        made.push_back(moves[i]);
        sources.insert(moves[i].from);
        absl::MutexLock lock(&shared_.mu);
        shared_.chunks.OnMovedAway(moves[i].from->index, moves[i].handle);
      } else {
        outcome.status = WithNames(outcome.status, moves[i]);
      }
      (*outcomes)[moves[i].position] = std::move(outcome);
    }
    const SteadyTime end = RealClock().SteadyNow() + kSourceDeleteTimeout;
    // Polls all of them: the others must verify their replicas before the sources may delete theirs.
    PollUntil(involved, [&] {
      const auto is_held = [&](const KnownMove& move) {
        return shared_.Holds(move.from->index, move.handle);
      };
      return RealClock().SteadyNow() >= end || std::ranges::none_of(made, is_held);
    });
    for (RelayedServer* const source : sources) {
      runner_->WaitForDeletes(*source, kSourceDeleteTimeout);
    }
  }

  // Fetches and carries out commands of these servers, and keeps them alive, until `done`.
  template <typename Done>
  void PollUntil(const std::set<RelayedServer*>& servers, Done done) {
    absl::Duration pause = kPauseMin;
    SteadyTime last_beat = RealClock().SteadyNow();
    while (!done()) {
      bool got_commands = false;
      // The servers' senders may be waiting for this very move: their heartbeats do not come.
      const bool beat = RealClock().SteadyNow() - last_beat >= options_.heartbeat_interval / 2;
      last_beat = beat ? RealClock().SteadyNow() : last_beat;
      for (RelayedServer* const server : servers) {
        if (beat) {
          connection_.relay->Touch(*server);
        }
        auto commands = connection_.relay->Poll(*server);
        if (commands.ok() && !commands->empty()) {
          got_commands = true;
          runner_->Run(*server, *std::move(commands));
        }
      }
      pause = got_commands ? kPauseMin : std::min(pause * 3 / 2, kPauseMax);
      client::RealPacer().Wait(pause, nullptr);
    }
  }

  // The masters' errors name handles and ids; messages know names.
  absl::Status WithNames(const absl::Status& status, const KnownMove& move) {
    std::string chunk;
    {
      absl::MutexLock lock(&shared_.mu);
      chunk = shared_.chunks.NameOf(move.handle);
    }
    const std::string text =
        absl::StrReplaceAll(status.message(), {{move.handle.ToString(), chunk},
                                               {move.from->id, move.from->name},
                                               {move.to->id, move.to->name}});
    const auto detail = DetailOf(status);
    return detail.has_value() ? MakeError(*detail, text) : absl::Status(status.code(), text);
  }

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

constexpr char kAnyPort[] = "127.0.0.1:0";
// The address of the only voter, as its folder needs one. Nobody uses it: there are no other voters,
// and the shard controller knows the real port.
constexpr char kLoneVoter[] = "1=127.0.0.1:1";
constexpr uint32_t kGroup = 1;

void OnDiskFailure(const absl::Status& status) {
  LogError("gateway.embedded_cluster_failed", {{"error", std::string(status.message())}});
}

}  // namespace

absl::StatusOr<std::unique_ptr<ClusterBackend>> MakeEmbeddedBackend(
    const EmbeddedBackendOptions& options) {
  return EmbeddedBackend::Start(options);
}

absl::StatusOr<std::unique_ptr<EmbeddedCluster>> EmbeddedCluster::Start(
    FileSystem& fs, const EmbeddedClusterOptions& options) {
  auto cluster = std::unique_ptr<EmbeddedCluster>(new EmbeddedCluster());

  shardctl::Options controller;
  controller.folder = JoinPath(options.folder, "shardctl");
  controller.shards = options.shards;
  controller.voters = {kLoneVoter};
  controller.listen = kAnyPort;
  ASSIGN_OR_RETURN(const std::string cluster_id, shardctl::Format(fs, controller));
  ASSIGN_OR_RETURN(cluster->shardctl_, shardctl::Server::Start(fs, controller, OnDiskFailure));

  master::Options master;
  master.folder = JoinPath(options.folder, "master");
  master.cluster_id = cluster_id;
  master.shards = options.shards;
  master.group = kGroup;
  master.voters = {kLoneVoter};
  master.listen = kAnyPort;
  master.shardctl = {cluster->shardctl_address()};
  RETURN_IF_ERROR(master::Format(fs, master));
  ASSIGN_OR_RETURN(cluster->master_, master::Server::Start(fs, master, OnDiskFailure));

  RETURN_IF_ERROR(cluster->Configure(options));
  return cluster;
}

absl::Status EmbeddedCluster::Configure(const EmbeddedClusterOptions& options) {
  ShardctlClientOptions client_options;
  client_options.addresses = {shardctl_address()};
  client_options.cluster_id = cluster_id();
  client_options.backoff_min = absl::Milliseconds(1);
  ShardctlClient client(std::move(client_options));

  v1::UpdateSettingsRequest settings;
  settings.set_default_replicas(1);
  settings.set_min_replicas(1);
  // 2: off, so that only messages move chunks.
  settings.set_rebalance_auto(options.auto_rebalance ? 1 : 2);
  settings.set_inline_bytes(kInlineBytesMax);
  settings.set_heartbeat_interval_ms(
      static_cast<uint32_t>(absl::ToInt64Milliseconds(options.heartbeat_interval)));
  RETURN_IF_ERROR(client.UpdateSettings(settings).status());

  v1::JoinRequest join;
  join.mutable_group()->set_group_id(kGroup);
  v1::MasterAddress* const member = join.mutable_group()->add_masters();
  member->set_node_id(1);
  member->set_address(master_address());
  return client.Join(join).status();
}

}  // namespace ballast::gateway
