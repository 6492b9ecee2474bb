// SPDX-License-Identifier: Apache-2.0
#include "gateway/remote/heartbeat_relay.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "client/master/metadata_client.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "gateway/remote/cluster_views.h"

namespace ballast::gateway {
namespace {

constexpr size_t kHealthTextMax = 256;
constexpr absl::Duration kAgeMax = absl::Minutes(10);  // of a heartbeat, as masters take it
constexpr absl::Duration kTryTimeout = absl::Seconds(5);
constexpr absl::Duration kTouchTimeout = absl::Seconds(1);
// A registration reaches the masters a moment after the shard controller has answered it. A master
// that does not know a new server is asked again for so long; one that has known it is not.
constexpr absl::Duration kRegistrationDelayMax = absl::Seconds(5);
constexpr absl::Duration kRegistrationPause = absl::Milliseconds(1);

bool IsHealthy(absl::string_view health) {
  return health.empty() || absl::EqualsIgnoreCase(health, "ok") ||
         absl::EqualsIgnoreCase(health, "healthy");
}

}  // namespace

HeartbeatRelay::HeartbeatRelay(client::Client& client, std::string cluster_id, RelayOptions options)
    : client_(client),
      cluster_id_(std::move(cluster_id)),
      options_(std::move(options)),
      incarnation_(std::max<uint64_t>(1, MakeSeed())) {}

// --- servers -------------------------------------------------------------------------------------

RelayedServer* HeartbeatRelay::Find(absl::string_view name) const {
  absl::MutexLock lock(&mu_);
  const auto it = servers_.find(name);
  return it == servers_.end() ? nullptr : it->second.get();
}

RelayedServer* HeartbeatRelay::FindById(absl::string_view id) const {
  absl::MutexLock lock(&mu_);
  for (const auto& [name, server] : servers_) {
    if (server->id == id) {
      return server.get();
    }
  }
  return nullptr;
}

RelayedServer* HeartbeatRelay::FindByIndex(ServerIndex index) const {
  absl::MutexLock lock(&mu_);
  for (const auto& [name, server] : servers_) {
    if (server->index == index) {
      return server.get();
    }
  }
  return nullptr;
}

absl::StatusOr<RelayedServer*> HeartbeatRelay::FindOrRegister(const std::string& name) {
  if (RelayedServer* const known = Find(name)) {
    return known;
  }
  if (name.empty()) {
    return InvalidArgument("a server needs a name");
  }
  v1::RegisterChunkServerRequest request;
  request.set_server_id(ServerIdOf(cluster_id_, name));
  request.set_address(options_.address);
  request.set_boot_epoch(options_.boot_epoch);
  request.set_name(name);
  request.set_no_placement(options_.no_placement);
  absl::StatusOr<v1::RegisterChunkServerResponse> answer =
      client_.controller().RegisterChunkServer(request);
  if (options_.no_placement && ReasonOf(answer.status()) == v1::REASON_UNKNOWN_SERVER) {
    // An earlier gateway removed it when it ended.
    v1::SetServerStateRequest back;
    back.set_server_id(request.server_id());
    back.set_state(v1::SERVER_STATE_ACTIVE);
    RETURN_IF_ERROR(client_.controller().SetServerState(back).status());
    answer = client_.controller().RegisterChunkServer(request);
  }
  ASSIGN_OR_RETURN(const v1::RegisterChunkServerResponse registered, std::move(answer));
  absl::MutexLock lock(&mu_);
  std::unique_ptr<RelayedServer>& server = servers_[name];
  if (server == nullptr) {
    server = std::make_unique<RelayedServer>(name, request.server_id(),
                                             ServerIndex(registered.server_index()));
  }
  return server.get();
}

// --- heartbeats ----------------------------------------------------------------------------------

v1::Heartbeat HeartbeatRelay::NewHeartbeat(RelayedServer& server) {
  v1::Heartbeat heartbeat;
  heartbeat.set_cluster_id(cluster_id_);
  heartbeat.set_server_id(server.id);
  heartbeat.set_boot_epoch(options_.boot_epoch);
  heartbeat.set_incarnation(incarnation_);
  heartbeat.set_address(options_.address);
  absl::MutexLock lock(&server.mu_);
  heartbeat.set_sequence(++server.last_sequence_);
  heartbeat.mutable_results()->Add(server.unsent_results_.begin(), server.unsent_results_.end());
  return heartbeat;
}

v1::Heartbeat HeartbeatRelay::NewHeartbeat(RelayedServer& server, const ServerFacts& facts,
                                           absl::Duration age) {
  v1::Heartbeat heartbeat = NewHeartbeat(server);
  const double pct = std::clamp(facts.utilization_pct, 0.0, 100.0);
  heartbeat.set_disk_utilization_pct(pct);
  heartbeat.set_capacity_bytes(facts.capacity_bytes);
  heartbeat.set_used_bytes(
      static_cast<uint64_t>(static_cast<double>(facts.capacity_bytes) * pct / 100));
  const bool healthy = IsHealthy(facts.health);
  heartbeat.set_health(healthy ? v1::SERVER_HEALTH_OK : v1::SERVER_HEALTH_DEGRADED);
  if (!healthy) {
    heartbeat.set_health_text(std::string(CutText(facts.health, kHealthTextMax)));
  }
  heartbeat.set_age_ms(static_cast<uint32_t>(
      absl::ToInt64Milliseconds(std::clamp(age, absl::ZeroDuration(), kAgeMax))));
  return heartbeat;
}

absl::StatusOr<HeartbeatRelay::Commands> HeartbeatRelay::SendFacts(RelayedServer& server,
                                                                   const ServerFacts& facts,
                                                                   const v1::Heartbeat& heartbeat) {
  ASSIGN_OR_RETURN(Commands commands, SendToAll(server, heartbeat));
  absl::MutexLock lock(&server.mu_);
  server.facts_ = facts;
  server.masters_know_it_ = true;
  return commands;
}

absl::StatusOr<HeartbeatRelay::Commands> HeartbeatRelay::Send(RelayedServer& server,
                                                              const ServerFacts& facts,
                                                              absl::Duration age,
                                                              ListWriter write_lists) {
  absl::MutexLock in_order(&server.lists_mu_);
  v1::Heartbeat heartbeat = NewHeartbeat(server, facts, age);
  write_lists(heartbeat.mutable_shards());
  return SendFacts(server, facts, heartbeat);
}

absl::StatusOr<HeartbeatRelay::Commands> HeartbeatRelay::SendBeat(RelayedServer& server,
                                                                  const ServerFacts& facts,
                                                                  absl::Duration age) {
  v1::Heartbeat heartbeat = NewHeartbeat(server, facts, age);
  heartbeat.set_no_lists(true);
  return SendFacts(server, facts, heartbeat);
}

absl::StatusOr<HeartbeatRelay::Commands> HeartbeatRelay::SendLists(RelayedServer& server,
                                                                   ListWriter write_lists) {
  absl::MutexLock in_order(&server.lists_mu_);
  v1::Heartbeat heartbeat = NewHeartbeat(server);
  heartbeat.set_no_beat(true);
  write_lists(heartbeat.mutable_shards());
  return SendToAll(server, heartbeat);
}

absl::StatusOr<HeartbeatRelay::Commands> HeartbeatRelay::Poll(RelayedServer& server) {
  v1::Heartbeat heartbeat = NewHeartbeat(server);
  heartbeat.set_no_beat(true);
  heartbeat.set_no_lists(true);
  return SendToAll(server, heartbeat);
}

void HeartbeatRelay::Touch(RelayedServer& server) { TryBeat(server, /*stopping=*/false); }

void HeartbeatRelay::ReportStopping() {
  std::vector<RelayedServer*> servers;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [name, server] : servers_) {
      servers.push_back(server.get());
    }
  }
  for (RelayedServer* const server : servers) {
    if (!TryBeat(*server, /*stopping=*/true)) {
      return;
    }
  }
}

bool HeartbeatRelay::TryBeat(RelayedServer& server, bool stopping) {
  ServerFacts facts;
  {
    absl::MutexLock lock(&server.mu_);
    if (!server.masters_know_it_) {
      return true;
    }
    facts = server.facts_;
  }
  v1::Heartbeat heartbeat = NewHeartbeat(server, facts, absl::ZeroDuration());
  heartbeat.set_no_lists(true);
  heartbeat.clear_results();  // nobody would notice if this heartbeat were lost
  if (stopping) {
    heartbeat.set_health(v1::SERVER_HEALTH_STOPPING);
  }
  bool in_time = true;
  client::RoutingCache& routing = client_.metadata().routing();
  const auto groups = routing.Groups();
  for (const GroupId group : groups.ok() ? *groups : std::vector<GroupId>()) {
    const auto route = routing.Find(client::Target(group));
    const auto reply = route.ok() ? TryOnce(route->address, heartbeat, kTouchTimeout)
                                  : absl::StatusOr<v1::HeartbeatReply>(route.status());
    in_time = in_time && !absl::IsDeadlineExceeded(reply.status());
    if (reply.ok()) {
      absl::MutexLock lock(&server.mu_);
      server.waiting_commands_.insert(server.waiting_commands_.end(), reply->commands().begin(),
                                      reply->commands().end());
    }
  }
  return in_time;
}

void HeartbeatRelay::AddResult(RelayedServer& server, v1::CommandResult result) {
  absl::MutexLock lock(&server.mu_);
  server.unsent_results_.push_back(std::move(result));
}

// --- calls ---------------------------------------------------------------------------------------

absl::StatusOr<HeartbeatRelay::Commands> HeartbeatRelay::SendToAll(RelayedServer& server,
                                                                   const v1::Heartbeat& heartbeat) {
  ASSIGN_OR_RETURN(const std::vector<GroupId> groups, client_.metadata().routing().Groups());
  bool is_new = false;
  {
    absl::MutexLock lock(&server.mu_);
    is_new = !server.masters_know_it_;
  }
  Commands commands;
  absl::Status status;
  for (const GroupId group : groups) {
    absl::StatusOr<v1::HeartbeatReply> reply;
    if (groups.size() == 1) {
      reply = SendTo(group, heartbeat, is_new);
    } else {
      ASSIGN_OR_RETURN(const v1::Heartbeat part, PartOf(heartbeat, group));
      reply = SendTo(group, part, is_new);
    }
    status.Update(reply.status());
    if (reply.ok()) {
      std::move(reply->mutable_commands()->begin(), reply->mutable_commands()->end(),
                std::back_inserter(commands));
    }
  }
  absl::MutexLock lock(&server.mu_);
  std::ranges::move(commands, std::back_inserter(server.waiting_commands_));
  RETURN_IF_ERROR(status);
  // Not simply the first ones: another heartbeat may have delivered some of them meanwhile.
  std::erase_if(server.unsent_results_, [&](const v1::CommandResult& result) {
    return absl::c_any_of(heartbeat.results(), [&](const v1::CommandResult& sent) {
      return sent.command_id() == result.command_id() && sent.handle() == result.handle();
    });
  });
  return std::exchange(server.waiting_commands_, {});
}

// Only what is for the shards that one group owns, as chunk servers do.
absl::StatusOr<v1::Heartbeat> HeartbeatRelay::PartOf(const v1::Heartbeat& heartbeat,
                                                     GroupId group) {
  ASSIGN_OR_RETURN(const ShardConfig config, client_.metadata().routing().Configuration());
  const auto owns = [&](ShardId shard) {
    return shard.value() < config.owners.size() && config.owners[shard.value()] == group;
  };
  v1::Heartbeat part = heartbeat;
  part.clear_shards();
  part.clear_results();
  for (const v1::ShardReport& list : heartbeat.shards()) {
    if (owns(ShardId(list.shard()))) {
      *part.add_shards() = list;
    }
  }
  for (const v1::CommandResult& result : heartbeat.results()) {
    if (owns(ChunkHandle(result.handle()).shard())) {
      *part.add_results() = result;
    }
  }
  return part;
}

absl::StatusOr<v1::HeartbeatReply> HeartbeatRelay::SendTo(GroupId group,
                                                          const v1::Heartbeat& heartbeat,
                                                          bool is_new) {
  client::MetadataClient& metadata = client_.metadata();
  client::RetryLoop loop(metadata.environment(),
                         {.total = options_.call_timeout,
                          .first_wait = absl::Milliseconds(1),
                          .wait_max = absl::Milliseconds(200)},
                         &stop_);
  const SteadyTime started = RealClock().SteadyNow();
  while (true) {
    const absl::StatusOr<client::Route> route = metadata.routing().Find(client::Target(group));
    if (!route.ok()) {
      if (!loop.AgainUnsent(route.status())) {
        return loop.Explain(route.status());
      }
      continue;
    }
    absl::StatusOr<v1::HeartbeatReply> reply =
        TryOnce(route->address, heartbeat, std::min(kTryTimeout, options_.call_timeout));
    if (reply.ok()) {
      if (reply->config_version() > 0) {
        // A newer configuration may have more groups, which are to hear of this server, too.
        metadata.routing().Refresh(ConfigVersion(reply->config_version() - 1)).IgnoreError();
      }
      return reply;
    }
    absl::Status status = reply.status();
    metadata.LearnFrom(*route, status);
    if (is_new && ReasonOf(status) == v1::REASON_UNKNOWN_SERVER &&
        RealClock().SteadyNow() - started < kRegistrationDelayMax) {
      status = NotReadyError(status.message(), kRegistrationPause);
    }
    if (!loop.Again(status)) {
      return loop.Explain(status);
    }
  }
}

absl::StatusOr<v1::HeartbeatReply> HeartbeatRelay::TryOnce(const std::string& address,
                                                           const v1::Heartbeat& heartbeat,
                                                           absl::Duration timeout) {
  grpc::ClientContext context;
  PrepareContext(context, cluster_id_, timeout);
  const client::Cancellation::Hook hook(&stop_, [&context] { context.TryCancel(); });
  v1::HeartbeatReply reply;
  RETURN_IF_ERROR(FromGrpc(v1::ChunkServerControl::NewStub(channels_.Get(address))
                               ->SendHeartbeat(&context, heartbeat, &reply)));
  return reply;
}

}  // namespace ballast::gateway
