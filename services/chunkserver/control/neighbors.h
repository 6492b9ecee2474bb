// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "services/chunkserver/control/copies/chunk_source.h"
#include "services/chunkserver/control/copies/traffic_control.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// The chunk servers of one process, which read each other's fragments without the network. Thread-safe.
class Neighbors : public std::enable_shared_from_this<Neighbors> {
 public:
  struct Member {
    ChunkStore* store = nullptr;
    PostBlocking post_blocking;  // to its own disk threads, so that a slow disk holds up no other
    std::function<std::shared_ptr<TrafficGate>(v1::TrafficClass)> send_gate;  // may return null
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<SourceMessage>)>;

  void Add(const std::string& server_id, Member member) ABSL_LOCKS_EXCLUDED(mu_);
  // Afterwards only tasks that are already posted use the member.
  void Remove(const std::string& server_id) ABSL_LOCKS_EXCLUDED(mu_);
  bool Contains(const std::string& server_id) const ABSL_LOCKS_EXCLUDED(mu_);

  // Reads the blocks of the range as one message. `done` runs on the member's disk threads, or never
  // if the member is removed first.
  void Read(const SourceRequest& request, Done done) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Reading;
  void PostLocked(const Member& member, std::shared_ptr<Reading> reading)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  std::map<std::string, Member> members_ ABSL_GUARDED_BY(mu_);
};

// Reads short ranges of fragments from neighbors, and everything else from `network`.
// Thread-safe. Events run on `executor`, to which `gate` leads; it outlives all streams.
class NeighborSources final : public ChunkSources {
 public:
  NeighborSources(std::shared_ptr<Neighbors> neighbors, ChunkSources& network, Executor& executor,
                  std::shared_ptr<PostGate> gate)
      : neighbors_(std::move(neighbors)),
        network_(network),
        executor_(executor),
        gate_(std::move(gate)) {}

  std::shared_ptr<SourceStream> Open(const SourceRequest& request, SourceEvents events) override;
  bool IsNeighbor(const v1::ReplicaLocation& source) const override {
    return neighbors_->Contains(source.server_id());
  }

 private:
  const std::shared_ptr<Neighbors> neighbors_;
  ChunkSources& network_;
  Executor& executor_;
  const std::shared_ptr<PostGate> gate_;
};

}  // namespace ballast::chunkserver
