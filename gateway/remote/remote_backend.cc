// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/master/metadata_client.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "gateway/cluster_backend.h"
#include "gateway/remote/client_backend.h"
#include "gateway/remote/cluster_views.h"

namespace ballast::gateway {
namespace {

constexpr absl::Duration kConnectTimeout = absl::Seconds(2);
constexpr absl::Duration kCallTimeout = absl::Seconds(10);
// The address of servers that only messages name: nobody can read their chunks. RFC 2606 keeps the
// name for what does not exist.
constexpr char kNoAddress[] = "gateway.invalid:1";
// How replicas are reported that nobody can look at.
constexpr ReplicaFacts kUnreadable{.length_bytes = 0, .crc32c = 0, .corrupt = true};

// Nothing if the text is no handle.
std::optional<ChunkHandle> ParseHandle(absl::string_view text) {
  uint64_t value = 0;
  if (text.size() != 16 || !absl::SimpleHexAtoi(text, &value)) {
    return std::nullopt;
  }
  const ChunkHandle handle(value);
  // Exactly the form that is printed: no upper case, no sign or prefix that the parser also takes.
  return handle.ToString() == text ? std::optional(handle) : std::nullopt;
}

v1::CommandResult CannotReach(const v1::Command& command) {
  v1::CommandResult result;
  result.set_command_id(command.command_id());
  result.set_handle(command.handle());
  result.set_code(static_cast<uint32_t>(absl::StatusCode::kUnimplemented));
  result.set_text("a gateway relays this server's heartbeats and cannot reach its chunks");
  return result;
}

// Finds servers by name or id. A name that several servers have finds none.
class ServerLookup {
 public:
  explicit ServerLookup(const v1::ListServersResponse& servers) {
    for (const v1::ServerStatus& server : servers.servers()) {
      ids_[server.server_id()] = {server.server_id()};
      if (!server.name().empty()) {
        ids_[server.name()].push_back(server.server_id());
      }
    }
  }
  absl::StatusOr<std::string> Find(const std::string& name_or_id) const {
    const auto it = ids_.find(name_or_id);
    if (it == ids_.end()) {
      return MakeError(v1::REASON_UNKNOWN_SERVER, absl::StrCat("no server ", name_or_id));
    }
    if (it->second.size() > 1) {
      return absl::FailedPreconditionError(
          absl::StrCat("several servers are named ", name_or_id, ": specify one by its id"));
    }
    return it->second.front();
  }

 private:
  std::map<std::string, std::vector<std::string>, std::less<>> ids_;
};

// A boot epoch for servers that only messages name, above those of all earlier gateways: the time,
// or more if the clock of one of those was ahead.
absl::StatusOr<uint64_t> NextBootEpoch(ShardctlClient& controller) {
  ASSIGN_OR_RETURN(const v1::WatchResponse now, controller.Watch(v1::WatchRequest()));
  auto next = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  for (const v1::RegisteredServer& server : now.registry().servers()) {
    if (server.no_placement()) {
      next = std::max(next, server.boot_epoch() + 1);
    }
  }
  return next;
}

// Removes servers that only messages name from the registry: those of `own_boot_epoch`, and those
// that are dead because their gateway was killed. Those of another living gateway stay. Best effort;
// gives up at the first call that fails.
void RemoveMessageServers(client::Client& cluster, uint64_t own_boot_epoch) {
  const auto now = cluster.controller().Watch(v1::WatchRequest());
  if (!now.ok()) {
    return;
  }
  std::set<std::string> dead;
  if (const auto statuses = ListServers(cluster); statuses.ok()) {
    for (const v1::ServerStatus& server : statuses->servers()) {
      if (server.liveness() == v1::LIVENESS_DEAD) {
        dead.insert(server.server_id());
      }
    }
  }
  for (const v1::RegisteredServer& server : now->registry().servers()) {
    if (!server.no_placement() || server.state() == v1::SERVER_STATE_REMOVED ||
        (server.boot_epoch() != own_boot_epoch && !dead.contains(server.server_id()))) {
      continue;
    }
    v1::SetServerStateRequest removal;
    removal.set_server_id(server.server_id());
    removal.set_state(v1::SERVER_STATE_REMOVED);
    if (!cluster.controller().SetServerState(removal).ok()) {
      return;
    }
  }
}

// The error of a call that did not reach the cluster, so that nothing can have happened.
absl::Status NotReached(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)
             ? MakeError(v1::REASON_PEER_UNREACHABLE, status.message())
             : status;
}

absl::Status NotOffered(absl::string_view what) {
  return absl::UnimplementedError(absl::StrCat(
      what, " is not supported on a cluster whose controller numbers its own configurations"));
}

// A running cluster. What it adds to ClusterBackend's contract:
//   * Servers of heartbeats are registered under their names, with an id computed from cluster and
//     name, and never get replicas. Chunks that they name by handle (16 hexadecimal digits, as
//     `ballast explain` prints them) are reported as corrupt replicas: nobody can read or check
//     them, so they must not count. Handles that the cluster cannot account for are thereby
//     quarantined. All other names are only counted, in Servers().
//   * These servers leave the registry when the gateway ends. Those of a gateway that was killed
//     leave it when another one begins or ends and they are dead.
//   * Commands are passed on to the server and not carried out: its next lists show the result.
//   * Move is for the cluster's own chunk servers, by name or id, and chunks by handle.
//   * SetConfig and UpdateConfig are UNIMPLEMENTED: the real controller numbers configurations.
//   * Keys are the objects' keys; values of any length.
//
// Connects at the first call that needs the cluster; PEER_UNREACHABLE while that fails.
class RemoteBackend final : public ClientBackend {
 public:
  explicit RemoteBackend(const RemoteBackendOptions& options)
      : ClientBackend({}, options.pool), options_(options) {}

  ~RemoteBackend() override {
    absl::MutexLock lock(&mu_);
    if (connection_ != nullptr) {
      connection_->relay->ReportStopping();
      RemoveMessageServers(*connection_->client, boot_epoch_);
    }
  }

  absl::StatusOr<HeartbeatCommands> Heartbeat(const ServerHeartbeat& heartbeat,
                                              absl::Duration age) override {
    ASSIGN_OR_RETURN(Connection* const cluster, Connect());
    ASSIGN_OR_RETURN(const uint32_t shards, cluster->client->metadata().routing().ShardCount());
    ASSIGN_OR_RETURN(RelayedServer* const server, cluster->relay->FindOrRegister(heartbeat.server));
    std::vector<HeldReplica> held;
    for (const std::string& name : heartbeat.chunks) {
      const auto handle = ParseHandle(name);
      if (handle.has_value() && handle->sequence() > 0 && handle->shard().value() < shards) {
        held.push_back({*handle});
      }
    }
    other_names_[heartbeat.server] = heartbeat.chunks.size() - held.size();
    std::ranges::sort(held, {}, &HeldReplica::handle);
    ASSIGN_OR_RETURN(const HeartbeatRelay::Commands received,
                     cluster->relay->Send(*server, {heartbeat.disk_usage_pct, heartbeat.health},
                                          age, [&](HeartbeatRelay::Lists* lists) {
                                            WriteReplicaLists(held, kUnreadable, lists);
                                          }));
    HeartbeatCommands commands;
    for (const v1::Command& command : received) {
      const std::string chunk = ChunkHandle(command.handle()).ToString();
      if (command.has_delete_replica()) {
        commands.chunks_to_delete.push_back(chunk);
      } else if (command.has_replicate()) {
        commands.chunks_to_replicate.push_back(chunk);
      } else {
        cluster->relay->AddResult(*server, CannotReach(command));
      }
    }
    return commands;
  }

  void Touch(const std::string& server) override {
    Connection* cluster = nullptr;
    {
      absl::MutexLock lock(&mu_);
      cluster = connection_.get();
    }
    RelayedServer* const known = cluster == nullptr ? nullptr : cluster->relay->Find(server);
    if (known != nullptr) {
      cluster->relay->Touch(*known);
    }
  }

  absl::StatusOr<std::vector<ServerRow>> Servers() override {
    ASSIGN_OR_RETURN(std::vector<ServerRow> rows, ClientBackend::Servers());
    for (ServerRow& row : rows) {
      const auto names = other_names_.find(row.server);
      if (row.alive && names != other_names_.end()) {
        row.chunk_count += names->second;
      }
    }
    return rows;
  }

  absl::StatusOr<std::vector<MoveOutcome>> Move(absl::Span<const ChunkMove> moves) override {
    ASSIGN_OR_RETURN(Connection* const cluster, Connect());
    ASSIGN_OR_RETURN(const v1::ListServersResponse response, ListServers(*cluster->client));
    const ServerLookup servers(response);
    std::vector<MoveOutcome> outcomes(moves.size());
    std::vector<v1::MoveReplicasRequest::Move> requests;
    std::vector<size_t> positions;  // in `moves`, of each request
    for (size_t i = 0; i < moves.size(); ++i) {
      const auto handle = ParseHandle(moves[i].chunk);
      const auto from = servers.Find(moves[i].from);
      const auto to = servers.Find(moves[i].to);
      if (!handle.has_value()) {
        outcomes[i].status =
            MakeError(v1::REASON_CHUNK_NOT_FOUND,
                      absl::StrCat("no chunk ", moves[i].chunk, ": chunks are named by handle"));
      } else if (!from.ok() || !to.ok()) {
        outcomes[i].status = from.ok() ? to.status() : from.status();
      } else {
        v1::MoveReplicasRequest::Move& move = requests.emplace_back();
        move.set_handle(handle->value());
        move.set_from_server_id(*from);
        move.set_to_server_id(*to);
        positions.push_back(i);
      }
    }
    const absl::Duration timeout = MovesTimeout(requests.size());
    const auto answers = cluster->client->MoveReplicas(std::move(requests), timeout);
    for (size_t i = 0; i < positions.size(); ++i) {
      outcomes[positions[i]] = {answers[i].status, answers[i].bytes_copied};
    }
    return outcomes;
  }

  absl::Status SetConfig(const std::string&, const GroupConfiguration&) override {
    return NotOffered("set_config");
  }

  absl::StatusOr<UpdateOutcome> UpdateConfig(const std::string&,
                                             const GroupConfiguration&) override {
    return NotOffered("config_update");
  }

 private:
  absl::StatusOr<Connection*> Connect() override ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    if (connection_ == nullptr) {
      auto connection = MakeConnection();
      if (!connection.ok()) {
        return NotReached(connection.status());
      }
      connection_ = *std::move(connection);
    }
    return connection_.get();
  }

  absl::StatusOr<std::unique_ptr<Connection>> MakeConnection() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    auto connection = std::make_unique<Connection>();
    client::ClientOptions options;
    options.cluster = options_.cluster;
    options.connect_timeout = kConnectTimeout;
    options.retry.total = kCallTimeout;
    ASSIGN_OR_RETURN(connection->client, client::Client::Connect(std::move(options)));
    client::Client& client = *connection->client;
    ASSIGN_OR_RETURN(boot_epoch_, NextBootEpoch(client.controller()));
    RemoveMessageServers(client, boot_epoch_);
    connection->relay =
        std::make_unique<HeartbeatRelay>(client, client.controller().cluster_id(),
                                         RelayOptions{.address = kNoAddress,
                                                      .boot_epoch = boot_epoch_,
                                                      .no_placement = true,
                                                      .call_timeout = kCallTimeout});
    return connection;
  }

  const RemoteBackendOptions options_;
  absl::Mutex mu_;
  std::unique_ptr<Connection> connection_ ABSL_GUARDED_BY(mu_);  // never replaced
  // Boot epoch of the servers whose heartbeats this gateway sends.
  uint64_t boot_epoch_ ABSL_GUARDED_BY(mu_) = 0;
  // For each server, how many names in its last heartbeat are no handles of this cluster.
  std::map<std::string, uint64_t, std::less<>> other_names_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ClusterBackend>> MakeRemoteBackend(
    const RemoteBackendOptions& options) {
  if (options.cluster.empty()) {
    return InvalidArgument("no shard controller address given");
  }
  for (const std::string& address : options.cluster) {
    RETURN_IF_ERROR(ValidateAddress(address));
  }
  return std::make_unique<RemoteBackend>(options);
}

}  // namespace ballast::gateway
