// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/heartbeat_handler.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr size_t kHealthTextMax = 256;
constexpr size_t kAsksPerReply = 1024;
constexpr uint32_t kAgeMsMax = 600'000;
// Of one turn of the executor (ReplicaMap::Ingest): well below 2 ms.
constexpr int64_t kWorkPerTurn = 16384;
// Claims of servers about bytes are cut here, so that sums of them cannot overflow.
constexpr uint64_t kBytesClaimMax = uint64_t{1} << 60;

// What somebody who relays the server's words says of them.
absl::Status CheckRelay(const v1::Heartbeat& heartbeat, bool is_unary) {
  if (heartbeat.age_ms() > kAgeMsMax) {
    return InvalidArgument(absl::StrCat("age_ms exceeds ", kAgeMsMax));
  }
  if (heartbeat.no_lists() && !is_unary) {
    return InvalidArgument("no_lists is for unary heartbeats: a stream reports every change");
  }
  if (heartbeat.no_lists() && heartbeat.shards_size() > 0) {
    return InvalidArgument("no_lists is set, but `shards` is not empty");
  }
  return absl::OkStatus();
}

absl::Status CheckFields(const v1::Heartbeat& heartbeat, bool is_unary) {
  RETURN_IF_ERROR(CheckRelay(heartbeat, is_unary));
  if (heartbeat.no_beat()) {
    return absl::OkStatus();  // what it says of the server is not looked at
  }
  // Chunk servers use streams. A unary heartbeat is relayed for a server that gets no commands for bundles.
  if (!is_unary && !heartbeat.supports_views()) {
    return InvalidArgument("this chunk server is older than release 1.1: upgrade it");
  }
  if (heartbeat.health() < v1::SERVER_HEALTH_OK || heartbeat.health() > v1::SERVER_HEALTH_FAILED) {
    return InvalidArgument("a heartbeat needs a valid health value");
  }
  if (heartbeat.health_text().size() > kHealthTextMax) {
    return InvalidArgument("health_text is longer than 256 bytes");
  }
  const double pct = heartbeat.disk_utilization_pct();
  if (!std::isfinite(pct) || pct < 0 || pct > 100) {
    return InvalidArgument("disk_utilization_pct is not within 0..100");
  }
  return heartbeat.address().empty() ? absl::OkStatus() : ValidateAddress(heartbeat.address());
}

ServerReport ReportOf(const v1::Heartbeat& heartbeat, const std::string& address) {
  ServerReport report;
  report.capacity_bytes = std::min(heartbeat.capacity_bytes(), kBytesClaimMax);
  report.used_bytes = std::min(heartbeat.used_bytes(), kBytesClaimMax);
  report.incoming_bytes = std::min(heartbeat.incoming_bytes(), kBytesClaimMax);
  report.utilization_pct = heartbeat.disk_utilization_pct();
  report.health = heartbeat.health();
  report.health_text = heartbeat.health_text();
  report.address = address;
  report.device_id = heartbeat.device_id();
  report.compacting_bytes = std::min(heartbeat.compacting_bytes(), report.used_bytes);
  if (heartbeat.has_chunk_bytes()) {
    report.chunk_bytes = std::min(heartbeat.chunk_bytes(), report.used_bytes);
    report.garbage_bytes = std::min(heartbeat.garbage_bytes(), *report.chunk_bytes);
  }
  if (heartbeat.has_available_bytes()) report.available_bytes = heartbeat.available_bytes();
  return report;
}

// What reading or copying 64 MiB may take on a busy server with a slow disk.
constexpr absl::Duration kWholeChunk = absl::Seconds(60);
constexpr size_t kWaitingMax = 4096;
constexpr size_t kCommandsPerReply = 1024;

constexpr size_t kReplicatesMax = 64;  // under way at one server; CopyLimits has the usual one
constexpr size_t kDeletesMax = 2000;
constexpr size_t kKeepsMax = 1000;
constexpr size_t kLabelsMax = 1000;

}  // namespace

HeartbeatHandler::HeartbeatHandler(Leader& leader, std::string cluster_id)
    : leader_(leader),
      cluster_id_(std::move(cluster_id)),
      last_stream_(leader.term().value() << 32),
      push_asks_(leader.executor(), [this] { PushAsks(); }) {}

// --- streams -------------------------------------------------------------------------------------

uint64_t HeartbeatHandler::OnStreamBegan(HeartbeatSink* sink) {
  streams_[++last_stream_].sink = sink;
  return last_stream_;
}

void HeartbeatHandler::OnStreamHeartbeat(uint64_t stream,
                                         std::shared_ptr<const v1::Heartbeat> heartbeat) {
  if (!streams_.contains(stream)) {
    return;
  }
  const absl::StatusOr<ServerIndex> server = Admit(*heartbeat, stream);
  if (!server.ok()) {
    CloseStream(stream, server.status());
    return;
  }
  auto answer = [this, stream, heartbeat, index = *server](absl::Status status) {
    if (!status.ok()) {
      CloseStream(stream, status);
    } else if (const auto it = streams_.find(stream); it != streams_.end()) {
      it->second.sink->Answer(MakeReply(index, *heartbeat));
    }
  };
  Continue(std::make_shared<Ingest>(Ingest{heartbeat, *server, sessions_[*server].number,
                                           /*is_unary=*/false, std::move(answer)}));
}

void HeartbeatHandler::EndStream(uint64_t stream, bool by_server) {
  const auto it = streams_.find(stream);
  if (it == streams_.end()) {
    return;
  }
  const ServerIndex server = it->second.server;
  streams_.erase(it);
  const auto session = sessions_.find(server);
  if (session == sessions_.end() || session->second.stream != stream) {
    return;
  }
  sessions_.erase(session);
  leader_.fleet.liveness.OnStreamBroken(server, stream, by_server, leader_.Now());
  leader_.OnSessionEnded(server);
}

void HeartbeatHandler::CloseStream(uint64_t stream, const absl::Status& status) {
  const auto it = streams_.find(stream);
  if (it != streams_.end()) {
    HeartbeatSink* const sink = it->second.sink;
    EndStream(stream, /*by_server=*/false);
    sink->Close(status);
  }
}

// --- unary ---------------------------------------------------------------------------------------

void HeartbeatHandler::OnUnaryHeartbeat(std::shared_ptr<const v1::Heartbeat> heartbeat,
                                        UnaryDone done) {
  const absl::StatusOr<ServerIndex> server = Admit(*heartbeat, /*stream=*/0);
  if (!server.ok()) {
    done(server.status());
    return;
  }
  Session& session = sessions_[*server];
  // Lists that later ones have overtaken are ignored.
  if (heartbeat->no_lists() || heartbeat->sequence() <= session.last_sequence) {
    done(MakeReply(*server, *heartbeat));
    return;
  }
  session.last_sequence = heartbeat->sequence();
  auto answer = [this, heartbeat, index = *server,
                 done = std::move(done)](absl::Status status) mutable {
    if (status.ok()) {
      done(MakeReply(index, *heartbeat));
    } else {
      done(std::move(status));
    }
  };
  Continue(std::make_shared<Ingest>(
      Ingest{heartbeat, *server, session.number, /*is_unary=*/true, std::move(answer)}));
}

// --- admission -----------------------------------------------------------------------------------

absl::StatusOr<ServerIndex> HeartbeatHandler::Admit(const v1::Heartbeat& heartbeat,
                                                    uint64_t stream) {
  const ServerDirectory& directory = leader_.fleet.directory();
  // What is left out is what the stream's first message said.
  const auto bound = streams_.find(stream);
  const bool goes_on = bound != streams_.end() && bound->second.server != ServerIndex(0);
  if (heartbeat.cluster_id() != cluster_id_ && !(goes_on && heartbeat.cluster_id().empty())) {
    return MakeError(v1::REASON_WRONG_CLUSTER,
                     absl::StrCat("this is a master of cluster ", cluster_id_));
  }
  if (heartbeat.server_id().empty() && !goes_on) {
    return InvalidArgument("server_id is missing from the first heartbeat");
  }
  Liveness::Holder holder{heartbeat.boot_epoch(), heartbeat.incarnation()};
  std::string address = heartbeat.address();
  if (goes_on) {
    holder.boot_epoch =
        holder.boot_epoch == 0 ? bound->second.holder.boot_epoch : holder.boot_epoch;
    holder.incarnation =
        holder.incarnation == 0 ? bound->second.holder.incarnation : holder.incarnation;
    address = address.empty() ? bound->second.address : address;
  }
  if (holder.boot_epoch == 0 || holder.incarnation == 0) {
    return InvalidArgument("a heartbeat needs boot_epoch and incarnation");
  }
  RETURN_IF_ERROR(CheckFields(heartbeat, /*is_unary=*/stream == 0));
  if (!directory.known()) {
    return RegistryUnknown();
  }
  const v1::RegisteredServer* const server = goes_on && heartbeat.server_id().empty()
                                                 ? directory.Find(bound->second.server)
                                                 : directory.FindById(heartbeat.server_id());
  if (server == nullptr || server->state() == v1::SERVER_STATE_REMOVED) {
    return MakeError(v1::REASON_UNKNOWN_SERVER,
                     server == nullptr ? "this chunk server is not registered at shardctl"
                                       : "this chunk server was removed; it must register again");
  }
  const ServerIndex index(server->server_index());
  if (goes_on && bound->second.server != index) {
    return InvalidArgument("a stream must carry heartbeats of only one chunk server");
  }
  if (heartbeat.no_beat()) {
    RETURN_IF_ERROR(leader_.fleet.liveness.OnNoBeat(index, holder, stream));
  } else {
    const Liveness::Beat beat{.sender = holder,
                              .stream = stream,
                              .stopping = heartbeat.health() == v1::SERVER_HEALTH_STOPPING,
                              .failed = heartbeat.health() == v1::SERVER_HEALTH_FAILED,
                              .tells_chunks = !heartbeat.no_lists(),
                              .age = absl::Milliseconds(heartbeat.age_ms())};
    RETURN_IF_ERROR(leader_.fleet.liveness.OnHeartbeat(index, beat, leader_.Now()));
  }
  if (bound != streams_.end()) {
    bound->second.server = index;
    bound->second.holder = holder;
    bound->second.address = address;
  }
  const auto session = sessions_.find(index);
  if (session == sessions_.end() || session->second.stream != stream ||
      session->second.holder != holder) {
    BeginSession(index, stream, holder);
  }
  Record(index, heartbeat, address);
  return index;
}

void HeartbeatHandler::BeginSession(ServerIndex server, uint64_t stream, Liveness::Holder holder) {
  Session session;
  session.stream = stream;
  session.holder = holder;
  session.number = ++last_session_;
  const Session before = std::exchange(sessions_[server], session);
  leader_.fleet.replicas.OnStreamBegan(server, holder, leader_.Now());
  leader_.OnSessionEnded(server);
  const auto own = streams_.find(stream);
  leader_.commands.OnSessionBegan(server, own == streams_.end() ? nullptr : own->second.sink);
  leader_.copies.OnReport();  // what was ordered may have to be ordered again
  if (before.stream != 0 && before.stream != stream) {
    CloseStream(before.stream,
                before.holder == holder
                    ? NotReadyError("a newer stream has taken over", absl::ZeroDuration())
                    : MakeError(v1::REASON_STALE_BOOT,
                                "a newer incarnation of this chunk server has taken over"));
  }
}

void HeartbeatHandler::Record(ServerIndex server, const v1::Heartbeat& heartbeat,
                              const std::string& address) {
  if (!heartbeat.no_beat()) {
    leader_.fleet.SetReport(server, ReportOf(heartbeat, address));
  }
  for (const v1::CommandResult& result : heartbeat.results()) {
    const auto order = leader_.commands.ledger.Finish(server, result.command_id(),
                                                      /*done=*/result.code() == 0);
    if (order.has_value() && result.code() != 0) {
      LogInfo("master.command_refused",
              {{"server", server.value()},
               {"chunk", order->handle.ToString()},
               {"reason", ReasonName(static_cast<v1::Reason>(result.reason()))},
               {"text", result.text().substr(0, kHealthTextMax)}});
    }
    leader_.copies.OnCommandResult(server, result, order);
  }
}

bool HeartbeatHandler::IsLoading(ServerIndex server) const {
  const ServerReport* const report = leader_.fleet.FindReport(server);
  return report != nullptr && report->health == v1::SERVER_HEALTH_LOADING;
}

// --- lists ---------------------------------------------------------------------------------------

void HeartbeatHandler::Continue(std::shared_ptr<Ingest> ingest) {
  const auto session = sessions_.find(ingest->server);
  if (session == sessions_.end() || session->second.number != ingest->session) {
    ingest->done(NotReadyError("a newer report has taken over", absl::ZeroDuration()));
    return;
  }
  const absl::StatusOr<bool> more = TakeSlice(*ingest);
  if (!more.ok() || !*more) {
    ingest->done(more.status());
    leader_.copies.OnReport();
    return;
  }
  leader_.executor().Post(
      life_.Guard([this, ingest = std::move(ingest)]() mutable { Continue(std::move(ingest)); }));
}

absl::StatusOr<bool> HeartbeatHandler::TakeSlice(Ingest& ingest) {
  // A server that is still scanning cannot give complete lists; it gives them afterwards.
  if (IsLoading(ingest.server)) {
    return false;
  }
  int64_t work = kWorkPerTurn;
  ASSIGN_OR_RETURN(const bool more, TakeReports(ingest, work));
  if (more || !ingest.is_unary) {
    return more;
  }
  std::vector<ShardId> named;
  for (const v1::ShardReport& report : ingest.heartbeat->shards()) {
    named.push_back(ShardId(report.shard()));
  }
  std::sort(named.begin(), named.end());
  const ReplicaMap::Ingested ingested = leader_.fleet.replicas.IngestEmptyLists(
      ingest.server, named, ingest.emptied, work, leader_.Now());
  leader_.OnListed(ingest.server, ingested);
  return !ingested.done;
}

absl::StatusOr<bool> HeartbeatHandler::TakeReports(Ingest& ingest, int64_t& work) {
  const v1::Heartbeat& heartbeat = *ingest.heartbeat;
  while (ingest.shard < heartbeat.shards_size()) {
    if (work <= 0) {
      return true;
    }
    const v1::ShardReport& report = heartbeat.shards(ingest.shard);
    const int from = ingest.cursor.replica;
    ASSIGN_OR_RETURN(
        const ReplicaMap::Ingested ingested,
        leader_.fleet.replicas.Ingest(ingest.server, report, ingest.cursor, work, leader_.Now()));
    leader_.OnListed(ingest.server, ingested);
    for (int i = from; i < ingest.cursor.replica; ++i) {
      if (const uint64_t reads = report.replicas(i).reads_since_last(); reads > 0) {
        leader_.CountReads(ChunkHandle(report.replicas(i).handle()), reads);
      }
    }
    if (!ingested.done) {
      return true;
    }
    ++ingest.shard;
    ingest.cursor = ReplicaMap::Cursor();
  }
  return false;
}

void HeartbeatHandler::AskForLists(ServerIndex server, const v1::Heartbeat& heartbeat,
                                   v1::HeartbeatReply& reply) {
  ReplicaMap& replicas = leader_.fleet.replicas;
  const absl::Duration timeout = leader_.fleet.liveness.limits().interval * 2;
  for (const ShardId shard : replicas.NextAsks(server, leader_.Now(), timeout, kAsksPerReply)) {
    reply.add_resend_shards(shard.value());
  }
  if (heartbeat.has_lists_digest() &&
      replicas.WantsAllDigests(server, heartbeat.lists_digest(), heartbeat.lists_replica_count(),
                               leader_.Now(), timeout)) {
    reply.set_tell_digests(true);
  }
}

void HeartbeatHandler::OnShardAcquired() {
  next_asked_ = ServerIndex(0);
  push_asks_.Soon();
}

void HeartbeatHandler::PushAsks() {
  int64_t work = kWorkPerTurn;
  for (auto it = sessions_.lower_bound(next_asked_); it != sessions_.end(); ++it) {
    if (work <= 0) {
      next_asked_ = it->first;
      push_asks_.Soon();
      return;
    }
    const auto stream = streams_.find(it->second.stream);
    if (stream == streams_.end() || IsLoading(it->first)) continue;
    work -= leader_.machine().shard_count();
    v1::HeartbeatReply reply;
    AskForLists(it->first, v1::Heartbeat::default_instance(), reply);
    // A request that the sink refuses is repeated like one that the server has ignored.
    if (reply.resend_shards_size() > 0) stream->second.sink->Push(std::move(reply));
  }
}

v1::HeartbeatReply HeartbeatHandler::MakeReply(ServerIndex server, const v1::Heartbeat& heartbeat) {
  v1::HeartbeatReply reply;
  reply.set_sequence(heartbeat.sequence());
  reply.set_config_version(leader_.machine().config_version().value());
  const auto session = sessions_.find(server);
  if (session == sessions_.end()) {
    return reply;
  }
  if (session->second.stream != 0 && !IsLoading(server)) {
    AskForLists(server, heartbeat, reply);
  }
  reply.set_deleted_bytes(leader_.headroom.DeletedBytes(server));
  leader_.commands.TakeWaiting(server, reply);
  return reply;
}

// --- ends ----------------------------------------------------------------------------------------

void HeartbeatHandler::DropServer(ServerIndex server) {
  const auto session = sessions_.find(server);
  if (session == sessions_.end()) {
    return;
  }
  const uint64_t stream = session->second.stream;
  sessions_.erase(session);
  leader_.OnSessionEnded(server);
  CloseStream(stream, MakeError(v1::REASON_UNKNOWN_SERVER,
                                "this chunk server was removed; it must register again"));
}

void HeartbeatHandler::CloseAll(const absl::Status& status) {
  sessions_.clear();
  while (!streams_.empty()) {
    CloseStream(streams_.begin()->first, status);
  }
}

uint64_t CommandSender::Replicate(ServerIndex target, ChunkHandle handle,
                                  v1::Command::Replicate order) {
  v1::Command command;
  *command.mutable_replicate() = std::move(order);
  return Send(target, handle, std::move(command), CommandKind::kReplicate, kReplicatesMax,
              /*is_long=*/true);
}

uint64_t CommandSender::Verify(ServerIndex server, ChunkHandle handle, size_t under_way_max) {
  v1::Command command;
  command.mutable_verify();
  return Send(server, handle, std::move(command), CommandKind::kVerify, under_way_max,
              /*is_long=*/true);
}

uint64_t CommandSender::Delete(ServerIndex server, ChunkHandle handle, uint32_t length_bytes,
                               v1::Command::Delete::Cause cause) {
  const auto failing = failing_deletes_.find(server);
  if (cause == v1::Command::Delete::CAUSE_GARBAGE && failing != failing_deletes_.end() &&
      failing->second.IsPaused(handle, leader_.Now())) {
    return 0;
  }
  v1::Command command;
  command.mutable_delete_replica()->set_length_bytes(length_bytes);
  command.mutable_delete_replica()->set_cause(cause);
  // To give a trim's delete again costs new checks of whole chunks.
  return Send(server, handle, std::move(command), CommandKind::kDelete, kDeletesMax,
              cause == v1::Command::Delete::CAUSE_TRIM);
}

void CommandSender::OnDeleteResult(ServerIndex server, ChunkHandle handle,
                                   const absl::Status& status) {
  FailingChunks& failing = failing_deletes_[server];
  if (status.ok()) return failing.OnSuccess(handle);
  failing.OnFailure(handle, status, leader_.fleet.liveness.limits().interval, leader_.Now());
}

void CommandSender::Tick() {
  ledger.Tick(leader_.Now());
  for (auto& entry : failing_deletes_) {
    entry.second.Prune([&](ChunkHandle handle) {
      return leader_.fleet.replicas.HeldFacts(entry.first, handle).has_value();
    });
  }
}

uint64_t CommandSender::Keep(ServerIndex server, ChunkHandle handle) {
  OnDeleteResult(server, handle, absl::OkStatus());  // its deletion is no longer wanted
  if (const auto session = sessions_.find(server); session != sessions_.end()) {
    std::erase_if(session->second.waiting, [&](const v1::Command& command) {
      return command.has_delete_replica() && command.handle() == handle.value();
    });
  }
  v1::Command command;
  command.mutable_keep();
  return Send(server, handle, std::move(command), CommandKind::kKeep, kKeepsMax,
              /*is_long=*/false);
}

uint64_t CommandSender::Label(ServerIndex server, ChunkHandle handle,
                              std::optional<v1::StripeLabel> label) {
  v1::Command command;
  command.mutable_label();
  if (label.has_value()) *command.mutable_label()->mutable_label() = *std::move(label);
  return Send(server, handle, std::move(command), CommandKind::kLabel, kLabelsMax,
              /*is_long=*/true);
}

uint64_t CommandSender::Send(ServerIndex server, ChunkHandle handle, v1::Command command,
                             CommandKind kind, size_t under_way_max, bool is_long) {
  const auto session = sessions_.find(server);
  if (session == sessions_.end() || session->second.waiting.size() >= kWaitingMax) {
    return 0;
  }
  const absl::Duration timeout =
      leader_.fleet.liveness.limits().interval * 2 + (is_long ? kWholeChunk : absl::ZeroDuration());
  const uint64_t id = ledger.TryBegin(server, kind, handle, under_way_max, leader_.Now(), timeout);
  if (id != 0) {
    command.set_command_id(id);
    command.set_handle(handle.value());
    *command.mutable_fence() = leader_.FenceOf(handle.shard());
    session->second.waiting.push_back(std::move(command));
    waiting_.insert(server);
  }
  return id;
}

void CommandSender::OnSessionBegan(ServerIndex server, HeartbeatSink* stream) {
  ledger.ForgetServer(server);
  sessions_[server] = {stream, {}};
}

void CommandSender::OnSessionEnded(ServerIndex server) {
  ledger.ForgetServer(server);
  sessions_.erase(server);
  failing_deletes_.erase(server);
}

void CommandSender::TakeWaiting(ServerIndex server, v1::HeartbeatReply& reply) {
  std::vector<v1::Command>& waiting = sessions_.at(server).waiting;
  const auto end =
      waiting.begin() + static_cast<ptrdiff_t>(std::min(waiting.size(), kCommandsPerReply));
  reply.mutable_commands()->Add(std::make_move_iterator(waiting.begin()),
                                std::make_move_iterator(end));
  waiting.erase(waiting.begin(), end);
}

void CommandSender::Flush() {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    const auto found = sessions_.find(*it);
    if (found == sessions_.end() || found->second.waiting.empty()) {
      it = waiting_.erase(it);
      continue;
    }
    ++it;
    Session& session = found->second;
    if (session.stream == nullptr) {
      continue;
    }
    const auto end = session.waiting.begin() +
                     static_cast<ptrdiff_t>(std::min(session.waiting.size(), kCommandsPerReply));
    v1::HeartbeatReply reply;
    reply.set_config_version(leader_.machine().config_version().value());
    reply.mutable_commands()->Add(session.waiting.begin(), end);
    if (session.stream->Push(std::move(reply))) {
      session.waiting.erase(session.waiting.begin(), end);
    }
  }
}

}  // namespace ballast::master
