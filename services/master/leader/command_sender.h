// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/master/maintenance/command_ledger.h"
#include "services/master/maintenance/failing_chunks.h"

namespace ballast::master {

class Leader;

// A chunk server's open stream of heartbeats. Called on the executor; never blocks.
class HeartbeatSink {
 public:
  virtual ~HeartbeatSink() = default;
  // The answer to the heartbeat taken last: the next one may come.
  virtual void Answer(v1::HeartbeatReply reply) = 0;
  // Commands, at any time. False if too much waits to be sent: try again later.
  virtual bool Push(v1::HeartbeatReply reply) = 0;
  // Ends the stream.
  virtual void Close(const absl::Status& status) = 0;
};

// Sends commands to chunk servers: gives each its id and fence, remembers it as under way, and has
// it wait for the next Flush or, of unary callers, their next heartbeat. Who decides derives
// commands anew at every look and need not know what was sent.
//
// The calls that give a command return its id; 0 if it was not taken: the same is under way, the
// server has too many of its kind, or cannot be reached now.
// Concurrency: on the executor. What is waiting is dropped with its server's session.
class CommandSender {
 public:
  static constexpr size_t kVerifiesMax = 16;  // under way at one server

  explicit CommandSender(Leader& leader) : leader_(leader) {}

  uint64_t Replicate(ServerIndex target, ChunkHandle handle, v1::Command::Replicate order);
  uint64_t Verify(ServerIndex server, ChunkHandle handle, size_t under_way_max = kVerifiesMax);
  // `length_bytes`: what the server must find before it deletes anything.
  uint64_t Delete(ServerIndex server, ChunkHandle handle, uint32_t length_bytes,
                  v1::Command::Delete::Cause cause);
  // The server is to forget deletes of the chunk; those that have not left yet are taken back.
  uint64_t Keep(ServerIndex server, ChunkHandle handle);
  // Stores the label of a fragment; without one, asks for the stored label.
  uint64_t Label(ServerIndex server, ChunkHandle handle, std::optional<v1::StripeLabel> label);
  // Sends what waits to servers with a stream.
  void Flush();

  // Garbage that a server has failed to delete is ordered again after a growing pause.
  void OnDeleteResult(ServerIndex server, ChunkHandle handle, const absl::Status& status);
  const std::map<ServerIndex, FailingChunks>& failing_deletes() const { return failing_deletes_; }
  void Tick();

  // --- for HeartbeatHandler ---
  // `stream`: null for unary callers. Ends an earlier session.
  void OnSessionBegan(ServerIndex server, HeartbeatSink* stream);
  void OnSessionEnded(ServerIndex server);
  // Moves what waits for the server into the answer to its heartbeat.
  void TakeWaiting(ServerIndex server, v1::HeartbeatReply& reply);

  CommandLedger ledger;  // what is under way

 private:
  struct Session {
    HeartbeatSink* stream = nullptr;
    std::vector<v1::Command> waiting;
  };

  uint64_t Send(ServerIndex server, ChunkHandle handle, v1::Command command, CommandKind kind,
                size_t under_way_max, bool is_long);

  Leader& leader_;
  std::map<ServerIndex, Session> sessions_;
  std::map<ServerIndex, FailingChunks> failing_deletes_;
  std::set<ServerIndex> waiting_;  // every server that commands wait for, and others
};

}  // namespace ballast::master
