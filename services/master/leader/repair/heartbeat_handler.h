// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/maintenance/command_ledger.h"
#include "services/master/maintenance/repair/repair_queue.h"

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

// Handles heartbeats, from streams and unary calls: checks whose they are, records what they say,
// and answers with what the server should report again and what commands wait for it.
//
// Guarantees: a heartbeat counts for liveness when it is handed in, however long its lists are;
// lists are taken in slices of some 2000 replicas, or some 16000 records looked at, a turn of the
// executor; one stream speaks for one server; of several streams of a server the newest accepted
// one counts, the others are closed. Heartbeats that somebody relays (age_ms, no_beat, no_lists)
// are taken as docs/design/repair.md#heartbeats says. Refusals (chunkserver_control_service.proto):
// WRONG_CLUSTER, NOT_READY while the registry is not known, UNKNOWN_SERVER,
// INVALID_ARGUMENT, DUPLICATE_SERVER, STALE_BOOT, NOT_HOLDER.
//
// Concurrency: everything on the executor. Lifetime: a sink stays valid until OnStreamEnded or its
// Close.
class HeartbeatHandler {
 public:
  using UnaryDone = absl::AnyInvocable<void(absl::StatusOr<v1::HeartbeatReply>)>;

  HeartbeatHandler(Leader& leader, std::string cluster_id);

  // --- streams ---
  // Returns the stream's number, > 0; no stream of another term has had it.
  uint64_t OnStreamBegan(HeartbeatSink* sink);
  // Ends in sink->Answer or sink->Close.
  void OnStreamHeartbeat(uint64_t stream, std::shared_ptr<const v1::Heartbeat> heartbeat);
  // By the server's side, or because the connection broke.
  void OnStreamEnded(uint64_t stream) { EndStream(stream, /*by_server=*/true); }

  // --- unary ---
  void OnUnaryHeartbeat(std::shared_ptr<const v1::Heartbeat> heartbeat, UnaryDone done);

  // Earlier lists of the shard were ignored. Requests the missing lists on all streams in the next
  // turns of the executor, without waiting for a heartbeat.
  void OnShardAcquired();
  // The server was removed from the registry.
  void DropServer(ServerIndex server);
  // Ends all streams.
  void CloseAll(const absl::Status& status);

 private:
  // Who reports for a server now: a stream, or unary calls.
  struct Session {
    uint64_t stream = 0;  // 0: unary
    Liveness::Holder holder;
    uint64_t number = 0;         // unique; tells a session from its successor
    uint64_t last_sequence = 0;  // of unary calls
  };
  struct Stream {
    HeartbeatSink* sink = nullptr;
    ServerIndex server;  // 0 before its first accepted heartbeat
    // What the first message said and later ones leave out.
    Liveness::Holder holder;
    std::string address;
  };
  // A heartbeat whose lists are being taken in.
  struct Ingest {
    std::shared_ptr<const v1::Heartbeat> heartbeat;
    ServerIndex server;
    uint64_t session = 0;
    bool is_unary = false;
    absl::AnyInvocable<void(absl::Status)> done;
    int shard = 0;                         // next of heartbeat->shards()
    ReplicaMap::Cursor cursor = {};        // in it
    ReplicaMap::EmptyCursor emptied = {};  // unary: the shards that were not named
  };

  absl::StatusOr<ServerIndex> Admit(const v1::Heartbeat& heartbeat, uint64_t stream);
  void BeginSession(ServerIndex server, uint64_t stream, Liveness::Holder holder);
  void Record(ServerIndex server, const v1::Heartbeat& heartbeat, const std::string& address);
  // As its latest heartbeat said.
  bool IsLoading(ServerIndex server) const;
  void Continue(std::shared_ptr<Ingest> ingest);
  // True: there is more to take in.
  absl::StatusOr<bool> TakeSlice(Ingest& ingest);
  absl::StatusOr<bool> TakeReports(Ingest& ingest, int64_t& work);
  void AskForLists(ServerIndex server, const v1::Heartbeat& heartbeat, v1::HeartbeatReply& reply);
  void PushAsks();
  v1::HeartbeatReply MakeReply(ServerIndex server, const v1::Heartbeat& heartbeat);
  void EndStream(uint64_t stream, bool by_server);
  void CloseStream(uint64_t stream, const absl::Status& status);

  Leader& leader_;
  const std::string cluster_id_;
  uint64_t last_stream_;
  uint64_t last_session_ = 0;
  std::map<uint64_t, Stream> streams_;
  std::map<ServerIndex, Session> sessions_;
  ServerIndex next_asked_;  // where PushAsks continues
  LaterRun push_asks_;
  Lifetime life_;
};

}  // namespace ballast::master
