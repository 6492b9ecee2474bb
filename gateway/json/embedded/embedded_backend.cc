// SPDX-License-Identifier: Apache-2.0
#include "gateway/json/embedded/embedded_backend.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/json/remote/replica_lists.h"
#include "services/chunkserver/hosted_servers.h"

// Start and stop, heartbeats, configurations. Moves: embedded_moves.cc.

namespace ballast::gateway {
namespace {

// The cluster is in this process: what takes longer will never be answered.
constexpr absl::Duration kCallTimeout = absl::Seconds(10);
constexpr absl::Duration kDeleteTimeout = absl::Seconds(5);
// How much of a long name an error repeats.
constexpr size_t kNameBytesShown = 64;

}  // namespace

// --- start and stop ------------------------------------------------------------------------------

absl::StatusOr<std::unique_ptr<EmbeddedBackend>> EmbeddedBackend::Start(
    const EmbeddedBackendOptions& options) {
  if (options.chunk_bytes < 1 || options.chunk_bytes > kChunkBytesMax) {
    return InvalidArgument(absl::StrCat("chunks have 1 to ", kChunkBytesMax, " bytes"));
  }
  auto backend = std::unique_ptr<EmbeddedBackend>(new EmbeddedBackend(options));
  RETURN_IF_ERROR(backend->Open());
  return backend;
}

absl::Status EmbeddedBackend::Open() {
  ASSIGN_OR_RETURN(scratch_, ScratchFolder::Make(options_.folder));
  ASSIGN_OR_RETURN(cluster_,
                   EmbeddedCluster::Start(fs_, {.folder = scratch_->path(),
                                                .heartbeat_interval = options_.heartbeat_interval,
                                                .auto_rebalance = options_.auto_rebalance}));
  chunkserver::HostedServersOptions hosting;
  hosting.cluster_id = cluster_->cluster_id();
  ASSIGN_OR_RETURN(auto hosted, chunkserver::HostedServers::Start(fs_, hosting));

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
  connection_.values = std::make_unique<ValueStore>(
      client, ValueStoreOptions{.reserved_prefix = std::string(kAdoptedKeyPrefix),
                                .value_bytes_max = kInlineBytesMax});
  connection_.pool = std::make_unique<ServerPool>(client.controller(), options_.pool);

  adopter_ = std::make_unique<ChunkAdopter>(client.metadata(), options_.chunk_bytes);
  const std::string stores = JoinPath(scratch_->path(), "servers");
  RETURN_IF_ERROR(fs_.CreateDir(stores));
  runner_ = std::make_unique<CommandRunner>(std::move(hosted), stores, adopter_->facts(),
                                            *connection_.relay, shared_);
  return absl::OkStatus();
}

EmbeddedBackend::~EmbeddedBackend() {
  config_group_.reset();
  if (connection_.relay != nullptr) {
    connection_.relay->Stop();  // so that the runner waits for no heartbeat
  }
  runner_.reset();
}

// --- heartbeats ----------------------------------------------------------------------------------

std::vector<std::string> EmbeddedBackend::NewNames(const std::vector<std::string>& names) {
  std::vector<std::string> new_names;
  absl::MutexLock lock(&shared_.mu);
  for (const std::string& name : names) {
    if (!shared_.chunks.Find(name).has_value()) {
      new_names.push_back(name);
    }
  }
  return new_names;
}

absl::Status EmbeddedBackend::Adopt(const std::vector<std::string>& names, RelayedServer& holder) {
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

absl::StatusOr<std::vector<ChunkHandle>> EmbeddedBackend::FindOrAdopt(
    const std::vector<std::string>& names, RelayedServer& holder) {
  if (const std::vector<std::string> new_names = NewNames(names); !new_names.empty()) {
    RETURN_IF_ERROR(Adopt(new_names, holder));
  }
  std::vector<ChunkHandle> handles;
  handles.reserve(names.size());
  absl::MutexLock lock(&shared_.mu);
  for (const std::string& name : names) {
    handles.push_back(*shared_.chunks.Find(name));
  }
  return handles;
}

absl::Status EmbeddedBackend::RaiseWantedReplicas(absl::Span<const ChunkHandle> handles,
                                                  SteadyTime now) {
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

ServerFacts EmbeddedBackend::FactsOf(const RelayedServer& server,
                                     const ServerHeartbeat& heartbeat) {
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

absl::StatusOr<HeartbeatRelay::Commands> EmbeddedBackend::SendWithChunks(RelayedServer& server,
                                                                         const ServerFacts& facts,
                                                                         absl::Duration age) {
  ASSIGN_OR_RETURN(HeartbeatRelay::Commands commands,
                   connection_.relay->Send(server, facts, age, [&](HeartbeatRelay::Lists* lists) {
                     WriteReplicaLists(shared_.HeldBy(server.index), adopter_->facts(), lists);
                   }));
  runner_->Run(server, commands);
  return commands;
}

absl::Status EmbeddedBackend::SendBeat(RelayedServer& server, const ServerFacts& facts,
                                       absl::Duration age) {
  ASSIGN_OR_RETURN(HeartbeatRelay::Commands commands,
                   connection_.relay->SendBeat(server, facts, age));
  runner_->Run(server, std::move(commands));
  return absl::OkStatus();
}

absl::StatusOr<HeartbeatCommands> EmbeddedBackend::Heartbeat(const ServerHeartbeat& heartbeat,
                                                             absl::Duration age) {
  const SteadyTime sent_at = RealClock().SteadyNow() - age;
  ASSIGN_OR_RETURN(RelayedServer* const server,
                   connection_.relay->FindOrRegister(heartbeat.server));
  had_heartbeat_ = true;
  if (!NewNames(heartbeat.chunks).empty()) {
    // The masters must know the server before its chunks. And it is alive, even if a chunk cannot be
    // adopted.
    RETURN_IF_ERROR(SendBeat(*server, FactsOf(*server, heartbeat), age));
  }
  ASSIGN_OR_RETURN(const std::vector<ChunkHandle> handles, FindOrAdopt(heartbeat.chunks, *server));
  std::vector<ChunkHandle> dropped;
  {
    absl::MutexLock lock(&shared_.mu);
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

void EmbeddedBackend::Touch(const std::string& server) {
  if (RelayedServer* const known = connection_.relay->Find(server)) {
    connection_.relay->Touch(*known);
  }
}

// --- configurations ------------------------------------------------------------------------------

absl::Status EmbeddedBackend::StartConfigGroup(const std::string& node) {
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

absl::Status EmbeddedBackend::SetConfig(const std::string& node, const GroupConfiguration& config) {
  RETURN_IF_ERROR(StartConfigGroup(node));
  return config_group_->Set(config);
}

absl::StatusOr<UpdateOutcome> EmbeddedBackend::UpdateConfig(const std::string& node,
                                                            const GroupConfiguration& config) {
  RETURN_IF_ERROR(StartConfigGroup(node));
  return config_group_->Update(config);
}

absl::StatusOr<std::unique_ptr<ClusterBackend>> MakeEmbeddedBackend(
    const EmbeddedBackendOptions& options) {
  return EmbeddedBackend::Start(options);
}

}  // namespace ballast::gateway
