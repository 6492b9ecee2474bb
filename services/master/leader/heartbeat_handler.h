// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/later.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/leader/command_sender.h"

namespace ballast::master {

class Leader;

// Handles heartbeats, from streams and unary calls: checks whose they are, records what they say,
// and answers with what the server should report again and what commands wait for it.
//
// Guarantees: a heartbeat counts for liveness when it is handed in, however long its lists are;
// lists are taken in slices of some 2000 replicas, or some 16000 records looked at, a turn of the
// executor; one stream speaks for one server; of several streams of a server the newest accepted
// one counts, the others are closed. Heartbeats that somebody relays (age_ms, no_beat, no_lists)
// are taken as docs/internals/protocols/heartbeat.md says. Refusals (chunkserver_control_service.proto):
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
    int shard = 0;                    // next of heartbeat->shards()
    ReplicaMap::Cursor cursor;        // in it
    ReplicaMap::EmptyCursor emptied;  // unary: the shards that were not named
    absl::AnyInvocable<void(absl::Status)> done;
  };

  absl::StatusOr<ServerIndex> Admit(const v1::Heartbeat& heartbeat, uint64_t stream);
  void BeginSession(ServerIndex server, uint64_t stream, Liveness::Holder holder);
  void Record(ServerIndex server, const v1::Heartbeat& heartbeat, const std::string& address);
  // As its latest heartbeat said.
  bool IsLoading(ServerIndex server) const;
  void Continue(std::shared_ptr<Ingest> ingest);
  absl::Status TakeSlice(Ingest& ingest, bool* more);
  absl::Status TakeReports(Ingest& ingest, int64_t& work, bool* more);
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
