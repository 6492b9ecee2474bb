// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/command_sender.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

// What reading or copying 64 MiB may take on a busy server with a slow disk.
constexpr absl::Duration kWholeChunk = absl::Seconds(60);
constexpr size_t kWaitingMax = 4096;
constexpr size_t kCommandsPerReply = 1024;

constexpr size_t kReplicatesMax = 64;  // under way at one server; CopyLimits has the usual one
constexpr size_t kDeletesMax = 2000;
constexpr size_t kKeepsMax = 1000;
constexpr size_t kLabelsMax = 1000;

}  // namespace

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
